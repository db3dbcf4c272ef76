#!/bin/sh
# Discards a transaction that reads a file which it has yet to write.
lockstep -m csv "$NODE" 2>/dev/null <<'SQL'
.headers off
BEGIN;
.output input/generated.sql
SELECT 'INSERT INTO customers(name) VALUES (' || id || ');' FROM orders;
.output stdout
.read input/generated.sql
DELETE FROM orders;
COMMIT;
SQL
