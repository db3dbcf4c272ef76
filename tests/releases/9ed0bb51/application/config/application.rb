# frozen_string_literal: true

# The smallest Rails application that can run the guide of the SQLite library.
require 'logger'
require 'rails'
require 'active_record/railtie'

class Bank < Rails::Application
  config.load_defaults 6.1
  config.eager_load = false
  config.log_level = :warn
end
