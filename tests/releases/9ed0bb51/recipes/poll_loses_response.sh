#!/bin/sh
# A worker polls an empty queue, and has no retry code. A proxy loses the response to its first
# COMMIT, and a job arrives before the library sends that again.
lockstep "$NODE" -e 'CREATE TABLE jobs(id INTEGER PRIMARY KEY)'
cat >input/worker.py <<'PYTHON'
import sqlite3

database = sqlite3.connect("input/app.db", isolation_level=None)
for _ in range(2):
    database.execute("BEGIN IMMEDIATE")
    jobs = database.execute("SELECT id FROM jobs LIMIT 1").fetchall()
    database.execute("COMMIT")
    print("found", jobs)
PYTHON
cat >input/proxy.py <<'PYTHON'
import os
import subprocess
import sys
import threading
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

NODE, has_lost = os.environ["NODE"], threading.Event()


class Proxy(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with closing(HTTPConnection(NODE)) as node:
            node.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
            for header in self.headers.items():
                node.putheader(*header)
            node.endheaders(body)
            response = node.getresponse()
            answer = response.read()
        if b"COMMIT" in body and not has_lost.is_set():
            has_lost.set()
            subprocess.run(["lockstep", NODE, "-e", "INSERT INTO jobs VALUES (1)"], check=True)
            self.close_connection = True
            return
        self.send_response_only(response.status)
        for header in response.getheaders():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST


proxy = ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
threading.Thread(target=proxy.serve_forever, daemon=True).start()
database = f"input/app.db=127.0.0.1:{proxy.server_port}"
sys.exit(subprocess.call(["lockstep", "run", "--database", database, "--", *sys.argv[1:]]))
PYTHON
/usr/bin/python3 input/proxy.py /usr/bin/python3 input/worker.py
