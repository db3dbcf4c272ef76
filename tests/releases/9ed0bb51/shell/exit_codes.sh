#!/bin/sh
# Branches on a query's value and on exit codes.
count=$(lockstep -m list -e '.headers off' -e 'SELECT count(*) FROM orders' "$NODE")
[ "$count" = 3 ] && lockstep -e '.changes on' -e 'INSERT INTO orders(total) VALUES (0)' "$NODE"
printf '.exit 3\nDELETE FROM orders;\n' | lockstep "$NODE"
echo "exit code $?"
lockstep -m nonsense -e 'DELETE FROM orders' "$NODE" 2>/dev/null
echo "exit code $?"
lockstep "$NODE" </dev/null
