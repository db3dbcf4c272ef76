#!/bin/sh
# Replaces the database with a file that has no tables. A script gets a warning, and no question.
sqlite3 input/empty.db 'PRAGMA user_version = 3'
lockstep -e '.restore input/empty.db' "$NODE" 2>input/errors || exit
test -s input/errors && echo warned
