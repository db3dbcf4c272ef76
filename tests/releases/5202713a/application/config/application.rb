# frozen_string_literal: true

# The smallest Rails application that can run the Rails guide.
require 'logger'
require 'rails'
require 'active_job/railtie'
require 'active_record/railtie'
require 'rails/test_unit/railtie'

class Bank < Rails::Application
  config.load_defaults 6.1
  config.eager_load = false
  config.log_level = :warn
  config.secret_key_base = 'unused'
  # Later versions of Rails read this variable themselves.
  config.active_record.schema_format = ENV.fetch('SCHEMA_FORMAT', 'ruby').to_sym
end
