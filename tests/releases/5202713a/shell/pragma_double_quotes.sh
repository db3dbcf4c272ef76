#!/bin/sh
# Turns double-quoted strings off, so that a mistyped column deletes nothing.
lockstep -m csv "$NODE" <<'SQL'
SELECT "totl" AS text;
PRAGMA lockstep_dqs_dml = 0;
DELETE FROM orders WHERE "totl" > 20;
BEGIN; DELETE FROM orders WHERE "totl" > 20; COMMIT;
DELETE FROM orders WHERE "total" > 20;
SQL
