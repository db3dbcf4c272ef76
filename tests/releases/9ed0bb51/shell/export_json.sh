#!/bin/sh
# Exports rows and an empty result as JSON.
lockstep -m json -e 'SELECT * FROM customers' "$NODE" >customers.json
lockstep -m json -e 'SELECT * FROM orders WHERE 0' "$NODE" >none.json
lockstep -m json -e "SELECT json_object('n', count(*)) AS summary FROM orders" "$NODE"
