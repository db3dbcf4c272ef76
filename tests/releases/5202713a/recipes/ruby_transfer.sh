#!/bin/sh
# Runs the guide's transfer.rb, whose second transfer fails a constraint.
cd "$APPLICATION" || exit
lockstep run --file "bank.db=$NODE" -- ruby transfer.rb 2>/dev/null
