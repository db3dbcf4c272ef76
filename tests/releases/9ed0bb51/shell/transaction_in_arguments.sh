#!/bin/sh
# Spreads a transaction over several -e, and puts one into a single -e.
lockstep -e BEGIN -e 'UPDATE orders SET total = 0 WHERE id = 1' -e 'DELETE FROM orders WHERE id = 2' -e COMMIT "$NODE"
lockstep -m csv -e 'BEGIN; UPDATE customers SET vip = 1; SELECT sum(vip) FROM customers; COMMIT' "$NODE"
