#!/bin/sh
# Exports the rows that a statement deletes.
lockstep -m csv -e 'DELETE FROM orders WHERE customer = 1 RETURNING *' "$NODE" >deleted.csv
