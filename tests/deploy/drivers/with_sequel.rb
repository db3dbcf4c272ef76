# frozen_string_literal: true

# Prints what Sequel returns for schema changes, types, prepared statements, errors and transactions.
require 'sequel'

def refused
  yield
  abort 'the statement should have failed'
rescue Sequel::DatabaseError => e
  p [e.class, e.message]
end

db = Sequel.sqlite('app.db')
db.create_table(:items) do
  primary_key :id
  foreign_key :parent, :items
  String :name, null: false, unique: true
  BigDecimal :price
  Bignum :copies
  File :cover
  Date :day
  TrueClass :sold
  constraint(:positive) { price >= 0 }
end
items = db[:items]
p items.insert(name: 'Zoë 📚', price: 19.5, copies: (2**63) - 1, cover: Sequel.blob("\0\xff"),
               day: Date.new(2020, 2, 29), sold: true)
insert = items.prepare(:insert, :add, name: :$name, parent: 1)
p(%w[abc ABC].map { |name| insert.call(name:) })
p items.grep(:name, 'a%').count, items.where(Sequel.ilike(:name, 'a%')).count
p items.where(parent: 1).returning(:id, :sold).update(sold: false)

refused { insert.call(name: 'abc') }
refused { items.insert(name: nil) }
refused { items.insert(name: 'orphan', parent: 99) }
refused { items.update(price: -1) }
p db.table_exists?(:missing)

%i[deferred immediate exclusive].each do |mode|
  db.transaction(mode:) do
    p insert.call(name: mode.to_s)
    db.transaction(savepoint: true, rollback: :always) { p items.delete }
  end
end
db.alter_table(:items) { set_column_default :copies, 7 }
p db.tables, db.schema(:items), db.indexes(:items), db.foreign_key_list(:items)
items.order(:id).paged_each(rows_per_fetch: 2) { |row| p(row.transform_values { |v| [v.class, v.to_s.b] }) }
