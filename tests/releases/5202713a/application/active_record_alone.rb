# frozen_string_literal: true

# Loads the guide's models and busy handler as Rails would, for machines that have only Active Record.
require 'logger'
require 'active_record'

load 'config/initializers/busy_handler.rb'
ActiveRecord::Base.establish_connection(adapter: 'sqlite3', database: 'storage/development.sqlite3', timeout: 5000)
%w[application_record retry account].each { |model| load "app/models/#{model}.rb" }
ActiveRecord::Base.connection
