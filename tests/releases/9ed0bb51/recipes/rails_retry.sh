#!/bin/sh
# Runs the guide's Retry and Account with Active Record, through a conflict at each place.
cd "$APPLICATION" || exit
lockstep run --database "db/development.sqlite3=$NODE" -- ruby -r./active_record_alone -e '
  load "conflicts.rb"
  Account.transfer("checking", "savings", 30)
  begin
    Account.transfer("checking", "savings", 500)
  rescue ActiveRecord::StatementInvalid => error
    puts error.cause.class
  end'
