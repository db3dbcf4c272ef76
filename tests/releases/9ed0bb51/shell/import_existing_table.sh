#!/bin/sh
# Imports by column name, with empty fields as NULL.
printf 'name,vip,joined\nBob,0,\nCy,1,2026-03-04\n' >input/customers.csv
lockstep -e ".nullvalue ''" -e '.import input/customers.csv customers' "$NODE"
