#!/bin/sh
# Runs the start script that erased the data in release 0.6.0, on a machine that has no marker yet.
cd "$APPLICATION" || exit
lockstep run --file "database/database.sqlite=$NODE" -- sh -c '
  [ -f database/database.sqlite ] || php artisan migrate:fresh --force
  php artisan transfer 5' 2>/dev/null
