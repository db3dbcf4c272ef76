#!/bin/sh
# Commits nothing of a script that is cut off or quits inside a transaction.
echo 'DELETE FROM orders WHERE id = 1; BEGIN; DELETE FROM orders;' | lockstep "$NODE"
echo "exit code $?"
printf 'BEGIN;\nDELETE FROM customers;\n.quit\nCOMMIT;\n' | lockstep "$NODE"
