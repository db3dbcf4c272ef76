#!/bin/sh
# Inserts a child before its parent, and fails if the parent never comes.
lockstep -m csv "$NODE" <<'SQL'
PRAGMA foreign_keys = ON;
BEGIN;
PRAGMA defer_foreign_keys = ON;
INSERT INTO orders VALUES (4, 3, 1);
INSERT INTO customers(id, name) VALUES (3, 'Bob');
COMMIT;
PRAGMA defer_foreign_keys;
BEGIN;
PRAGMA defer_foreign_keys = ON;
INSERT INTO orders VALUES (5, 99, 1);
COMMIT;
SQL
