#!/bin/sh
# Runs a start script that sets the database up if its file is missing, as on three machines and after a restart.
lockstep -e 'DROP TABLE entries; DROP TABLE accounts' "$NODE" >/dev/null
cat >input/start <<'SH'
sql() { php -r '(new PDO("sqlite:app.db"))->exec($argv[1]);' "$1"; }
if [ ! -f app.db ]; then
  echo 'setting up'
  sql 'DROP TABLE IF EXISTS starts; CREATE TABLE starts(machine)'
fi
sql "INSERT INTO starts VALUES ('$1')"
SH
for machine in one one two three; do
  mkdir -p "input/$machine"
  (cd "input/$machine" && lockstep run --file "app.db=$NODE" -- sh ../start "$machine" 2>/dev/null)
  echo "$machine exits with $?"
done
