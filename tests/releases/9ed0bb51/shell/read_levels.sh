#!/bin/sh
# Reads stored values at each level of consistency.
for level in none weak linearizable strong auto; do
  lockstep -l $level -m csv -e 'SELECT joined, vip, 1.0 AS r FROM customers WHERE id = 1' "$NODE"
done
