#!/bin/sh
# Changes a table by SQLite's documented procedure, which must not cascade.
lockstep -b -m csv "$NODE" <<'SQL'
PRAGMA foreign_keys = ON;
PRAGMA foreign_keys = OFF;
BEGIN;
CREATE TABLE new_customers(id INTEGER PRIMARY KEY, name TEXT NOT NULL);
INSERT INTO new_customers SELECT id, name FROM customers;
DROP TABLE customers;
ALTER TABLE new_customers RENAME TO customers;
PRAGMA foreign_key_check;
COMMIT;
PRAGMA foreign_keys = ON;
DELETE FROM customers WHERE id = 2;
SQL
