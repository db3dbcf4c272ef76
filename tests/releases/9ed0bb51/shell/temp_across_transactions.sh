#!/bin/sh
# Keeps a TEMP table from statement to statement and through transactions.
lockstep -b -m csv "$NODE" <<'SQL'
CREATE TEMP TABLE small AS SELECT id FROM orders WHERE total < 20;
BEGIN;
UPDATE orders SET total = total + 1 WHERE id IN small;
CREATE TEMP TABLE done AS SELECT * FROM small;
COMMIT;
BEGIN;
DELETE FROM orders WHERE id NOT IN done;
COMMIT;
SELECT * FROM done;
SQL
lockstep -e 'SELECT * FROM done' "$NODE"
