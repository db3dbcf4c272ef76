#!/bin/sh
# Lets a thread of Rails wait for the writer, while another commits.
cd "$APPLICATION" || exit
lockstep run --database "db/development.sqlite3=$NODE" -- bin/rails runner '
  class Entry < ActiveRecord::Base; end
  Entry.transaction do
    Entry.create!(token: "first")
    Thread.new { Entry.create!(token: "second") }.tap { sleep 1 }
  end.join'
