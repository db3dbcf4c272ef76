#!/bin/sh
# Imports enough rows for a staging table, once with a bad last row.
{ echo id,customer,total; seq 101 6100 | sed 's/$/,1,1/'; } >input/good.csv
{ cat input/good.csv; echo 9999,1,-1; } >input/bad.csv
for file in bad good; do
  lockstep -e ".import input/$file.csv orders" "$NODE"
  echo "exit code $?"
  lockstep -m csv -e 'SELECT count(*), sum(id) FROM orders' "$NODE"
done
lockstep -e 'DELETE FROM orders WHERE id > 102' "$NODE"
