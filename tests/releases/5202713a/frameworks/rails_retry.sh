#!/bin/sh
# Runs the guide's Retry in Rails, through a conflict at each place.
cd "$APPLICATION" || exit
lockstep run --file "storage/development.sqlite3=$NODE" -- bin/rails runner conflicts.rb 2>/dev/null
