#!/bin/sh
# Continues after a transaction that an error has rolled back.
lockstep -m csv "$NODE" <<'SQL'
BEGIN;
UPDATE orders SET total = total + 30 WHERE id = 3;
UPDATE orders SET total = total - 30 WHERE id = 1;
INSERT INTO customers(name) VALUES ('inside');
COMMIT;
INSERT INTO customers(name) VALUES ('after');
SQL
