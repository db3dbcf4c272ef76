#!/bin/sh
# Enforces foreign keys only in the shell that asks for them.
lockstep -e 'INSERT INTO orders VALUES (4, 99, 1)' "$NODE"
lockstep -m csv "$NODE" <<'SQL'
PRAGMA foreign_keys = ON;
PRAGMA foreign_keys;
INSERT INTO orders VALUES (5, 98, 1);
BEGIN; DELETE FROM customers WHERE id = 1; COMMIT;
PRAGMA foreign_key_check;
SQL
