# frozen_string_literal: true

# Makes the first attempt of a transaction fail at each place in turn, and prints the number of attempts.
class Entry < ActiveRecord::Base
  after_commit { raise ActiveRecord::StatementInvalid, cause: SQLite3::BusyException.new if token == 'callback' }
end

# Solid Queue wraps the error of an enqueue, and Solid Cache swallows that of a read.
def read_like_a_gem(token)
  Entry.count
rescue ActiveRecord::StatementInvalid
  raise 'could not enqueue' if token == 'wrapped'
end

other = SQLite3::Database.new('storage/development.sqlite3')
%w[statement nested commit wrapped swallowed callback].each do |token|
  attempts = 0
  interfere = -> { other.execute('UPDATE accounts SET balance = balance + 1') if attempts == 1 }
  Retry.transaction do
    attempts += 1
    Account.first
    interfere.call if token == 'statement'
    Entry.transaction(requires_new: token == 'nested') do
      Entry.create!(token:)
      interfere.call unless %w[statement callback].include?(token)
      Entry.count if token == 'nested'
      read_like_a_gem(token) if %w[wrapped swallowed].include?(token)
    end
  end
  puts "#{token} #{attempts}"
rescue ActiveRecord::StatementInvalid
  puts "#{token} raised"
end
