"""A worker for release 0.7.0 that prefers its own node, polls a queue, and stages rows in TEMP."""
import asyncio
import http.client
import sys

import lockstep
import lockstep.aio

ADDRESS = sys.argv[1]
TAKE = "DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs) RETURNING name"


def log_length():
    node = http.client.HTTPConnection(ADDRESS)
    node.request("GET", "/status?key=store.raft.last_log_index")
    return int(node.getresponse().read())


def poll():
    before = log_length()
    db.execute("BEGIN IMMEDIATE")
    jobs = db.execute(TAKE).fetchall()
    db.commit()
    print("a poll takes", jobs, "and writes to the log:", log_length() > before)


async def poll_asynchronously():
    connection = await lockstep.aio.connect(ADDRESS, prefer_first=True)
    before = log_length()
    await connection.execute("BEGIN IMMEDIATE")
    jobs = await (await connection.execute(TAKE)).fetchall()
    await connection.commit()
    await connection.close()
    print("an asynchronous poll takes", jobs, "and writes to the log:", log_length() > before)


db = lockstep.connect(ADDRESS, prefer_first=True)
db.execute("CREATE TABLE jobs(id INTEGER PRIMARY KEY, name)")
poll()
with db:
    db.execute("CREATE TEMP TABLE staged(name)")
    db.executemany("INSERT INTO staged VALUES (?)", [("mail",), ("report",)])
with db:
    db.execute("INSERT INTO jobs(name) SELECT name FROM staged")
    print("counters:", db.execute("SELECT changes(), last_insert_rowid()").fetchall())
db.execute("DROP TABLE staged")
poll()
for _ in range(2):
    asyncio.run(poll_asynchronously())

db.execute("PRAGMA lockstep_dqs_dml = 0")
try:
    db.execute('DELETE FROM jobs WHERE "nmae" > 0')
except lockstep.OperationalError as error:
    print("a mistyped column gives", error.sqlite_errorname)
