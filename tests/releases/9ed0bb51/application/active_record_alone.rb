# frozen_string_literal: true

# Loads the guide's models and busy handler as Rails would, for machines that have only Active Record.
require 'logger'
require 'yaml'
require 'active_record'

load 'config/initializers/busy_handler.rb'
ActiveRecord::Base.configurations = YAML.load_file('config/database.yml')
ActiveRecord::Base.establish_connection(ENV.fetch('RAILS_ENV', 'development').to_sym)
load 'app/models/retry.rb'
load 'app/models/account.rb'
ActiveRecord::Base.connection
