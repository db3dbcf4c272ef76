#!/bin/sh
# Copies the cluster to a local file with SQLite's backup API.
lockstep run --file "input/app.db=$NODE" --local copy.db -- /usr/bin/python3 -Sc '
import sqlite3
copy = sqlite3.connect("copy.db")
sqlite3.connect("input/app.db").backup(copy)
print(copy.execute("SELECT name FROM sqlite_master ORDER BY name").fetchall())' 2>/dev/null
