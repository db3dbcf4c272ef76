#!/bin/sh
# Exports a query as CSV in three common ways.
lockstep -m csv -e 'SELECT * FROM customers' "$NODE" >customers.csv
lockstep -m csv -e '.headers off' -e 'SELECT id, total FROM orders' "$NODE" >orders.csv
lockstep "$NODE" <<'SQL'
.mode csv
.nullvalue ''
.output joined.csv
SELECT name, joined FROM customers;
.output
SELECT count(*) FROM customers;
SQL
