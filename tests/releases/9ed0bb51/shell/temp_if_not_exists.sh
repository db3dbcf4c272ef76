#!/bin/sh
# Collects rows in a TEMP table that each transaction creates if it is missing.
lockstep -b -m csv "$NODE" <<'SQL'
BEGIN; CREATE TEMP TABLE IF NOT EXISTS seen(id); INSERT INTO seen VALUES (1); COMMIT;
BEGIN; CREATE TEMP TABLE IF NOT EXISTS seen(id); INSERT INTO seen VALUES (3); COMMIT;
DELETE FROM orders WHERE id IN seen;
SQL
