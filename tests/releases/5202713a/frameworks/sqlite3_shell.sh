#!/bin/sh
# Runs the sqlite3 shell on the cluster, as Rails and Laravel do for their consoles and schema dumps.
lockstep run --file "input/app.db=$NODE" --local copy.db -- sqlite3 -bail input/app.db 2>/dev/null <<'SQL'
INSERT INTO entries(token, account) VALUES ('it''s', 1) RETURNING id;
.tables
.schema
.dump
.backup copy.db
SQL
