#!/bin/sh
# Takes a backup before a change, and goes back to it.
lockstep -e 'PRAGMA user_version = 4' -e '.backup before.db' "$NODE" >/dev/null
lockstep -e 'DROP TABLE orders' -e 'PRAGMA user_version = 5' "$NODE"
lockstep -e '.restore before.db' "$NODE" >/dev/null
