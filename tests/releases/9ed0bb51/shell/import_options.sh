#!/bin/sh
# Imports files with other separators, a title, no header, and compression.
printf 'Orders of May\ncustomer;total\n2;7.25\n' >input/titled.csv
printf '10\t1\t3\n' >input/bare.tsv
printf 'size|n\n5" nail|1\n' >input/inches.txt
printf 'customer,total\n1,99\n' | gzip >input/packed.csv.gz
lockstep -b "$NODE" <<'SQL'
.import input/titled.csv orders --skip 1
.import input/bare.tsv orders --no-header --separator tab
.import input/inches.txt parts --no-quotes
.import input/packed.csv.gz orders
SQL
