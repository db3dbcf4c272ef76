#!/bin/sh
# Writes a backup without the internal tables, and restores it.
lockstep -b -e 'PRAGMA user_version = 7' -e '.backup --plain plain.db' "$NODE" || exit
sqlite3 plain.db "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name; PRAGMA integrity_check"
lockstep -b -e 'DELETE FROM orders' -e '.restore plain.db' "$NODE"
