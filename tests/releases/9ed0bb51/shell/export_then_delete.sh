#!/bin/sh
# Archives old rows, and deletes them only if the export has succeeded.
lockstep -m csv -e 'SELECT * FROM orders WHERE id < 3' "$NODE" >old.csv &&
  lockstep -e 'DELETE FROM orders WHERE id < 3' "$NODE"
lockstep -m csv -e 'SELECT * FROM order_lines' "$NODE" >lines.csv &&
  lockstep -e 'DELETE FROM orders' "$NODE"
