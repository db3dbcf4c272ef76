#!/bin/sh
# Refuses an unknown option, and writes a file whose name looks like one.
lockstep -e '.dump --no-such-option' "$NODE" 2>/dev/null
echo "an unknown option exits with $?"
lockstep -m csv -e '.output ./-orders.csv' -e 'SELECT * FROM orders' "$NODE"
