"""The work that Python's sqlite3 does, or psycopg2. workers.py describes the arguments."""
# mypy: disable-error-code="import"
import sqlite3
import sys
from typing import Any

import psycopg2
from commands import serve

DATABASE = sys.argv[1]
if DATABASE == "postgres":
    connection, MARK = psycopg2.connect(dbname="postgres"), "%s"
    connection.autocommit = True
else:
    connection, MARK = sqlite3.connect(DATABASE, isolation_level=None), "?"
cursor = connection.cursor()


def run(sql: str, *arguments: int) -> Any:
    cursor.execute(sql.replace("?", MARK), arguments)
    return cursor.fetchall()


def five_reads(key: int) -> int:
    author = run("SELECT * FROM articles WHERE id = ?", key)[0][1]
    return int(
        run("SELECT * FROM authors WHERE id = ?", author)[0][0]
        + len(run("SELECT * FROM comments WHERE article_id = ? ORDER BY id DESC LIMIT 5", key))
        + run("SELECT count(*) FROM articles WHERE author_id = ?", author)[0][0]
        + len(run("SELECT id, title FROM articles WHERE id IN (?, ?, ?)", key, key + 1, key + 2)))


serve(five_reads, rows=lambda count: len(run("SELECT * FROM events WHERE id < ?", count)))
