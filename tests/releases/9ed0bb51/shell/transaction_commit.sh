#!/bin/sh
# Inserts related rows in one transaction, and reads its counters.
lockstep -m csv "$NODE" <<'SQL'
BEGIN IMMEDIATE;
INSERT INTO customers(name) VALUES ('Bob');
INSERT INTO orders(customer, total) VALUES (last_insert_rowid(), 5) RETURNING id, customer;
UPDATE orders SET total = total * 2 WHERE customer = 1;
SELECT changes(), joined, vip FROM customers WHERE id = 1;
END;
SELECT last_insert_rowid();
SQL
