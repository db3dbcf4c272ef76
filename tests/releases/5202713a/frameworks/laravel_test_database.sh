#!/bin/sh
# Resets a database with migrate:fresh, which must keep the data without `disposable`.
cd "$APPLICATION" || exit
for options in '' '?disposable'; do
  lockstep run --file "database/database.sqlite=$NODE$options" -- php artisan migrate:fresh --force >/dev/null 2>&1
  echo "with the options '$options', it exits with $?"
  lockstep -m csv -e .tables "$NODE"
done
