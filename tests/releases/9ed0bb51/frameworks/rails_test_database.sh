#!/bin/sh
# Resets a test database with db:test:prepare and the guide's purge.
cd "$APPLICATION" || exit
echo 'ActiveRecord::Schema.define(version: 1) { create_table :fresh }' >db/schema.rb
RAILS_ENV="test" lockstep run --database "db/test.sqlite3=$NODE" -- bin/rails db:test:prepare || exit
lockstep -e "UPDATE ar_internal_metadata SET created_at = '', updated_at = ''" "$NODE" >/dev/null
