#!/bin/sh
# Resets a database with db:test:prepare, which must keep the data without `disposable`.
cd "$APPLICATION" || exit
echo 'ActiveRecord::Schema.define(version: 1) { create_table :fresh }' >db/schema.rb
for options in '' '?disposable'; do
  RAILS_ENV="test" lockstep run --file "storage/test.sqlite3=$NODE$options" -- bin/rails db:test:prepare 2>/dev/null
  echo "with the options '$options', it exits with $?"
  lockstep -m csv -e .tables "$NODE"
done
lockstep -e "UPDATE ar_internal_metadata SET created_at = '', updated_at = ''" "$NODE" >/dev/null
