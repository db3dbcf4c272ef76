#!/bin/sh
# Runs the guide's provider through a conflict at each place, and then the guide's command.
cd "$APPLICATION" || exit
lockstep run --database "database/database.sqlite=$NODE" -- php conflicts.php
lockstep run --database "database/database.sqlite=$NODE" -- php artisan transfer 5
