#!/bin/sh
# Exports a table, and imports the file into a copy.
lockstep -m csv -e 'SELECT * FROM customers' "$NODE" >customers.csv
lockstep -e 'CREATE TABLE copy(id INTEGER, name TEXT, joined DATE, vip BOOLEAN)' -e '.import customers.csv copy' "$NODE"
