#!/bin/sh
# Runs the guide's provider through a conflict at each place, and then the guide's command.
cd "$APPLICATION" || exit
lockstep run --file "database/database.sqlite=$NODE" -- sh -c 'php conflicts.php && php artisan transfer 5' 2>/dev/null
