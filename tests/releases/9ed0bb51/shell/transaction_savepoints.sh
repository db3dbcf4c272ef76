#!/bin/sh
# Undoes a part of a transaction, and commits one that a savepoint began.
lockstep -m csv "$NODE" <<'SQL'
BEGIN;
UPDATE orders SET total = 11 WHERE id = 1;
SAVEPOINT risky;
DELETE FROM orders;
ROLLBACK TO risky;
RELEASE risky;
COMMIT;
SAVEPOINT whole;
INSERT INTO orders VALUES (4, 2, 1);
SELECT count(*) FROM orders;
RELEASE whole;
SQL
