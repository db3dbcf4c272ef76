# frozen_string_literal: true

ENV['RAILS_ENV'] = 'test'
require_relative '../config/environment'
require 'rails/test_help'

class AccountTest < ActiveSupport::TestCase
  test 'a transfer changes both balances' do
    Account.create!([{ name: 'checking', balance: 10 }, { name: 'savings', balance: 0 }])
    Account.transfer('checking', 'savings', 3)
    assert_equal [7, 3], Account.order(:name).pluck(:balance)
  end
end
