#!/bin/sh
# Resets a test database with migrate:fresh and the guide's provider.
cd "$APPLICATION" || exit
lockstep -e 'INSERT INTO entries(account) VALUES (1); CREATE VIEW "odd ""name" AS SELECT * FROM entries;
  CREATE VIRTUAL TABLE search USING fts5(body)' "$NODE" >/dev/null
lockstep run --database "database/database.sqlite=$NODE" -- php artisan migrate:fresh --env=testing
