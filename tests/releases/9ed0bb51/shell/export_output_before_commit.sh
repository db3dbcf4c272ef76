#!/bin/sh
# Captures a transaction's results with an .output just before its COMMIT.
lockstep -m csv "$NODE" <<'SQL'
BEGIN;
SELECT * FROM orders WHERE total < 20;
DELETE FROM orders WHERE total < 20;
.output moved.csv
COMMIT;
.output
SELECT count(*) FROM orders;
SQL
