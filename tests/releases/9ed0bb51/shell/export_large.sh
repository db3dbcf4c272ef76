#!/bin/sh
# Exports many rows, and prints their checksum.
lockstep -m csv "$NODE" <<'SQL' | cksum
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000)
SELECT i, i / 4.0 AS quarter, printf('%050d', i) AS padded FROM n;
SQL
