#!/bin/sh
# Stops at the first error with -b, .bail and -e.
echo "INSERT INTO orders VALUES (4, 1, 1); INSERT INTO orders VALUES (4, 1, 2); DELETE FROM orders;" | lockstep -b "$NODE"
echo "exit code $?"
printf '.bail on\nDELETE FROM missing;\nDELETE FROM orders;\n' | lockstep "$NODE"
echo "exit code $?"
lockstep -e '.output no/such/folder.csv' -e 'DELETE FROM orders RETURNING *' "$NODE"
