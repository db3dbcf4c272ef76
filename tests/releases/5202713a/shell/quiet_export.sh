#!/bin/sh
# Exports a transaction's rows without the status lines of its writes.
lockstep -b -m csv "$NODE" <<'SQL'
.quiet on
.output moved.csv
BEGIN;
SELECT * FROM orders WHERE total < 20;
DELETE FROM orders WHERE total < 20;
COMMIT;
.output
.quiet off
UPDATE orders SET total = 41;
SQL
