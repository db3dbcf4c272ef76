#!/bin/sh
# Gets a warning only when IF NOT EXISTS finds the TEMP table of an earlier transaction.
transaction='BEGIN; CREATE TEMP TABLE IF NOT EXISTS seen(id); INSERT INTO seen VALUES (1); COMMIT;'
for script in "$transaction" "$transaction $transaction"; do
  lockstep -b -e "$script" "$NODE" 2>&1 >/dev/null | grep -c '^Warning.*seen'
done
