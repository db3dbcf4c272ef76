#!/bin/sh
# Applies migration files, and stops at the one that fails.
echo 'BEGIN; ALTER TABLE orders ADD note TEXT; PRAGMA user_version = 1; COMMIT;' >input/1.sql
echo 'BEGIN; CREATE TABLE half(v); ALTER TABLE missing ADD v; PRAGMA user_version = 2; COMMIT;' >input/2.sql
echo 'CREATE TABLE never(v);' >input/3.sql
lockstep -b "$NODE" <<'SQL'
.read input/1.sql
.read input/2.sql
.read input/3.sql
SQL
