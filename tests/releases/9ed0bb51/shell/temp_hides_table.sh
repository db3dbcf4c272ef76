#!/bin/sh
# Deletes from a TEMP table that has the name of a real one.
lockstep -b -m csv "$NODE" <<'SQL'
CREATE TEMP TABLE orders AS SELECT * FROM main.orders;
DELETE FROM orders WHERE id > 1;
BEGIN; UPDATE orders SET total = 0; COMMIT;
SELECT * FROM orders;
DROP TABLE orders;
SELECT count(*) FROM orders;
SQL
