# frozen_string_literal: true

# Makes the first attempt of a transaction fail at each place in turn, and prints the number of attempts.
class Entry < ActiveRecord::Base
  after_commit { raise ActiveRecord::StatementInvalid, cause: SQLite3::BusyException.new if token == 'callback' }
end

other = SQLite3::Database.new('db/development.sqlite3')
%w[statement nested commit callback].each do |token|
  attempts = 0
  interfere = -> { other.execute('UPDATE accounts SET balance = balance + 1') if attempts == 1 }
  Retry.transaction do
    attempts += 1
    Account.first
    interfere.call if token == 'statement'
    Entry.transaction(requires_new: token == 'nested') do
      Entry.create!(token:)
      interfere.call if %w[nested commit].include?(token)
      Entry.count if token == 'nested'
    end
  end
  puts "#{token} #{attempts}"
rescue ActiveRecord::StatementInvalid
  puts "#{token} raised"
end
