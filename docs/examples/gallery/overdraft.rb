# frozen_string_literal: true

# Two processes withdraw from one account, through Ruby's own SQLite driver:
#   lockstep-sim test --seeds 1..20 -- lockstep run --file app.db -- ruby overdraft.rb app.db
#
# Bug: each checks the balance before its transaction begins, so both can spend the same money.
# Correction (--fixed): the check is part of the transaction.
require 'sqlite3'

FIXED = ARGV.include?('--fixed')
PATH = ARGV.fetch(0)
AMOUNT = 60
ATTEMPTS = 10

# Runs the block again if a statement or the COMMIT reports that the transaction has failed.
def transaction(db, attempt = 1, &block)
  db.transaction(:immediate, &block)
rescue SQLite3::BusyException
  db.rollback if db.transaction_active?
  retry if (attempt += 1) <= ATTEMPTS
  raise
end

def balance(db)
  db.get_first_value('SELECT balance FROM account')
end

def withdraw(db)
  return if !FIXED && balance(db) < AMOUNT

  transaction(db) do
    next if FIXED && balance(db) < AMOUNT

    db.execute('UPDATE account SET balance = balance - ?', [AMOUNT])
  end
end

SQLite3::Database.new(PATH) { |db| db.execute('CREATE TABLE account AS SELECT 100 AS balance') }
2.times { fork { SQLite3::Database.new(PATH) { |db| withdraw(db) } } }
exit 2 unless Process.waitall.all? { |_, status| status.success? }
left = balance(SQLite3::Database.new(PATH))
abort "the balance is #{left}, but must be #{100 - AMOUNT}" if left != 100 - AMOUNT
