#!/bin/sh
# Lets a thread wait for the writer with the guide's busy handler, while another commits.
cd "$APPLICATION" || exit
lockstep run --database "db/development.sqlite3=$NODE" -- ruby -r./active_record_alone -e '
  class Entry < ActiveRecord::Base; end
  Entry.transaction do
    Entry.create!(token: "first")
    Thread.new { Entry.create!(token: "second") }.tap { sleep 1 }
  end.join'
