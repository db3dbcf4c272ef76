#!/bin/sh
# Imports nothing from a file with a duplicate or a short row.
printf 'name\nBob\nAda\n' >input/duplicate.csv
printf 'customer,total\n1,5\n2\n' >input/short.csv
for arguments in 'duplicate.csv customers' 'short.csv orders' 'missing.csv orders'; do
  lockstep -e ".import input/$arguments" "$NODE"
  echo "exit code $?"
done
