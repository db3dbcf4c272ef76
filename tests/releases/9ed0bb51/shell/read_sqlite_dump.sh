#!/bin/sh
# Reads a dump in the form that the sqlite3 shell writes.
lockstep -e '.read /dev/stdin' "$NODE" <<'SQL'
PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE notes(id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT, photo BLOB);
INSERT INTO notes VALUES(7,replace('a\nb;','\n',char(10)),X'00ff');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('notes',9);
CREATE INDEX notes_body ON notes(body);
COMMIT;
SQL
lockstep -e "INSERT INTO notes(body) VALUES ('next')" "$NODE"
