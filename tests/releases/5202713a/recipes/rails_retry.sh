#!/bin/sh
# Runs the guide's Retry with Active Record, through a conflict at each place.
cd "$APPLICATION" || exit
lockstep run --file "storage/development.sqlite3=$NODE" -- ruby -r./active_record_alone conflicts.rb 2>/dev/null
