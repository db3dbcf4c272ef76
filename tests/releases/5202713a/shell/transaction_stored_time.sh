#!/bin/sh
# Stores the time once, as the manual advises for a transaction that uses an earlier TEMP table.
lockstep -b -m csv "$NODE" <<'SQL'
.quiet on
CREATE TABLE products(id INTEGER PRIMARY KEY, seen_at);
INSERT INTO products VALUES (1, 0), (2, 0), (3, 0);
CREATE TEMP TABLE incoming AS VALUES (1), (3);
BEGIN;
CREATE TEMP TABLE run AS SELECT unixepoch('subsec') AS at;
UPDATE products SET seen_at = (SELECT at FROM run) WHERE id IN incoming;
DELETE FROM products WHERE seen_at < (SELECT at FROM run);
COMMIT;
UPDATE products SET seen_at = seen_at > 0;
SQL
