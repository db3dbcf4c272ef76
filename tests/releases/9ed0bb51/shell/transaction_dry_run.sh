#!/bin/sh
# Looks at the effect of a change, and rolls it back.
lockstep -m csv "$NODE" <<'SQL'
BEGIN;
DELETE FROM orders WHERE total < 20;
SELECT count(*) FROM orders;
ROLLBACK;
BEGIN; DELETE FROM customers; ROLLBACK;
SELECT count(*) FROM orders;
SQL
