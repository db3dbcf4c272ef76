#!/bin/sh
# Stops before a transaction deletes rows whose export has no place.
lockstep -b -m csv "$NODE" 2>/dev/null <<'SQL'
BEGIN;
.output missing/orders.csv
SELECT * FROM orders;
.output stdout
DELETE FROM orders;
COMMIT;
SQL
