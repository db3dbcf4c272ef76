#!/bin/sh
# Exports rows to two files inside the transaction that deletes them.
lockstep -b "$NODE" <<'SQL'
BEGIN;
.mode csv
.output orders.csv
SELECT * FROM orders WHERE customer = 1;
.mode json
.output customer.json
SELECT id, name FROM customers WHERE id = 1;
.output stdout
.print exported
DELETE FROM orders WHERE customer = 1;
DELETE FROM customers WHERE id = 1;
COMMIT;
SQL
