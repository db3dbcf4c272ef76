#!/usr/bin/env python3
"""An S3 endpoint on loopback with a limited bandwidth. Its objects are files in FOLDER.

usage: tests/bench/slow_bucket.py PORT FOLDER BYTES_PER_SECOND
It serves what the archiver uses, checks no signature, and has no multipart uploads.
"""
import http.server
import sys
import threading
import time
import urllib.parse
from pathlib import Path

PORT, FOLDER, RATE = int(sys.argv[1]), Path(sys.argv[2]), float(sys.argv[3])
KEYS_PER_PAGE = 1000
UPLINK, DOWNLINK = threading.Lock(), threading.Lock()


def listing(query: dict[str, str]) -> bytes:
    after = query.get("continuation-token", query.get("start-after", ""))
    stored = (urllib.parse.unquote(path.name) for path in FOLDER.glob("[!.]*"))
    keys = sorted(key for key in stored if key.startswith(query.get("prefix", "")) and key > after)
    page = keys[:KEYS_PER_PAGE]
    text = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in page)
    if len(keys) > len(page):
        text += f"<NextContinuationToken>{page[-1]}</NextContinuationToken>"
    text += f"<IsTruncated>{str(len(keys) > len(page)).lower()}</IsTruncated>"
    return f"<ListBucketResult>{text}</ListBucketResult>".encode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_: object) -> None:
        pass

    def object_path(self) -> Path:
        key = urllib.parse.unquote(urllib.parse.urlsplit(self.path).path).split("/", 2)[2]
        return FOLDER / urllib.parse.quote(key, safe="")

    def respond(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            with DOWNLINK:
                time.sleep(len(body) / RATE)
            self.wfile.write(body)

    def do_PUT(self) -> None:
        size, path = int(self.headers["Content-Length"]), self.object_path()
        with UPLINK:
            end = time.monotonic() + size / RATE
            partial = FOLDER / ".upload"
            partial.write_bytes(self.rfile.read(size))
            time.sleep(max(0.0, end - time.monotonic()))
            partial.rename(path)
        self.respond(200)

    def do_GET(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        if "list-type" in query:
            self.respond(200, listing(query))
        elif self.object_path().exists():
            self.respond(200, self.object_path().read_bytes())
        else:
            self.respond(404, b"<Error><Code>NoSuchKey</Code></Error>")

    def do_HEAD(self) -> None:
        self.do_GET()

    def do_DELETE(self) -> None:
        self.object_path().unlink(missing_ok=True)
        self.respond(204)


FOLDER.mkdir(parents=True, exist_ok=True)
http.server.ThreadingHTTPServer(("127.0.0.1", PORT), Handler).serve_forever()
