#!/bin/sh
# Dumps the database and one table, damages the data, and loads the dump.
lockstep -e '.dump all.sql' -e '.dump orders.sql orders' "$NODE"
lockstep -e 'DELETE FROM orders' -e 'CREATE TABLE later(v)' -e '.restore all.sql --replace' "$NODE"
