#!/bin/sh
# Tunes, inspects and maintains the database as a script for a file would.
lockstep -m csv "$NODE" <<'SQL'
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
PRAGMA busy_timeout = 5000;
PRAGMA user_version = 12;
PRAGMA user_version;
PRAGMA table_info(orders);
PRAGMA integrity_check;
REINDEX;
VACUUM;
SQL
