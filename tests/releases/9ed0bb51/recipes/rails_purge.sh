#!/bin/sh
# Empties a test database with the guide's purge, which must spare other environments.
cd "$APPLICATION" || exit
lockstep -e 'INSERT INTO entries(account) VALUES (1); CREATE VIEW "odd ""name" AS SELECT * FROM entries;
  CREATE VIRTUAL TABLE search USING fts5(body)' "$NODE" >/dev/null
for environment in development test; do
  RAILS_ENV=$environment lockstep run --database "db/$environment.sqlite3=$NODE" -- ruby -r./active_record_alone -e '
    load "lib/tasks/purge.rake"
    begin
      ActiveRecord::Tasks::SQLiteDatabaseTasks.new(ActiveRecord::Base.connection_db_config, Dir.pwd).purge
      puts "purged"
    rescue SystemCallError, ActiveRecord::DatabaseAlreadyExists
      puts "refused"
    end'
  lockstep -m csv -e "SELECT count(*) > 0 AS has_tables FROM sqlite_master" "$NODE"
done
