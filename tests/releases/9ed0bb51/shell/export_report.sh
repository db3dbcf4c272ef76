#!/bin/sh
# Writes a report in several modes, and switches between files.
lockstep "$NODE" <<'SQL'
.output report.md
.print # Totals
.mode markdown
SELECT name, sum(total) AS total FROM customers JOIN orders ON customer = customers.id GROUP BY name;
.output report.txt
.mode line
SELECT * FROM orders WHERE id < 3;
.mode column
SELECT * FROM customers;
.output
.mode box
SELECT max(total) FROM orders;
SQL
