#!/bin/sh
# A Sequel worker adds 1 to a value, before and after another process has made its column a real.
cat >input/worker.rb <<'RUBY'
require 'sequel'
prices = Sequel.sqlite('input/app.db')[:prices].where(id: 1)
ARGV.each do |migration|
  system('lockstep', '-e', migration, ENV.fetch('NODE'), out: File::NULL, exception: true)
  prices.update(amount: prices.get(:amount) + 1)
  puts prices.get(:amount)
end
RUBY
mkdir input/app.db
lockstep run --database "input/app.db=$NODE" -- ruby input/worker.rb \
  'CREATE TABLE prices(id INTEGER PRIMARY KEY, amount integer); INSERT INTO prices VALUES (1, 10)' \
  'DROP TABLE prices; CREATE TABLE prices(id INTEGER PRIMARY KEY, amount real); INSERT INTO prices VALUES (1, 12.75)'
