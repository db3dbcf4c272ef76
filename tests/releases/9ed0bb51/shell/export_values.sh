#!/bin/sh
# Exports values that a careless format would change.
for mode in csv tabs list json; do
  lockstep -m $mode "$NODE" >values.$mode <<'SQL'
SELECT column1 AS v FROM (VALUES (9223372036854775807), (-0.5), (1.0), (1e100), (0.1 + 0.2), (''), (NULL), ('NULL'),
  ('007'), (' padded '), ('two' || char(10) || 'lines'), ('a' || char(13, 9) || 'b|c'), (x'00ff'), ('=1+1'));
SQL
done
