#!/bin/sh
# Exports two tables from one snapshot.
lockstep -m csv "$NODE" <<'SQL'
.output snapshot.csv
BEGIN;
SELECT * FROM customers;
SELECT * FROM orders;
COMMIT;
SQL
