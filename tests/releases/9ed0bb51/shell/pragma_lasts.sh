#!/bin/sh
# Sets PRAGMAs that change what later statements and transactions do.
lockstep -m csv "$NODE" <<'SQL'
PRAGMA case_sensitive_like = ON;
DELETE FROM customers WHERE name LIKE 'a%';
BEGIN; DELETE FROM customers WHERE name LIKE 'z%'; COMMIT;
PRAGMA ignore_check_constraints = ON;
UPDATE orders SET total = -1 WHERE id = 2;
PRAGMA query_only = ON;
DELETE FROM orders;
BEGIN; DELETE FROM orders; COMMIT;
SELECT count(*) FROM orders;
SQL
