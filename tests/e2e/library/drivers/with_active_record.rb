# frozen_string_literal: true

# Prints what Active Record returns for migrations, types, associations, errors and transactions.
require 'logger'
require 'active_record'

def refused
  yield
  abort 'the statement should have failed'
rescue ActiveRecord::ActiveRecordError => e
  p [e.class, e.message]
end

ActiveRecord::Base.establish_connection(adapter: 'sqlite3', database: 'app.db', timeout: 5000)
db = ActiveRecord::Base.connection
db.create_table(:authors) { |t| t.string :name, null: false, index: { unique: true } }
db.create_table(:books) do |t|
  t.references :author, foreign_key: true
  t.string :title, default: "it's new"
  t.decimal :price, precision: 8, scale: 2
  t.bigint :copies
  t.float :weight
  t.binary :cover
  t.datetime :printed_at, precision: 6
  t.json :details
  t.integer :lock_version, default: 0
end

class Author < ActiveRecord::Base
  has_many :books
end

class Book < ActiveRecord::Base; end

author = Author.create!(name: 'Zoë 📚')
book = author.books.create!(price: '19.99', copies: (2**63) - 1, weight: 0.1 + 0.2, cover: "\0\xff".b,
                            printed_at: Time.utc(2020, 2, 29, 1, 2, 3, 456), details: { tags: [1, nil] })
author.books.create!(title: '', cover: '', copies: -(2**63))
Author.insert_all([{ name: 'second' }, { name: author.name }])
p(Author.eager_load(:books).map { |each| [each.attributes, each.books.map(&:attributes)] })
p Book.group(:author_id).sum(:price), Book.where(title: '').update_all(weight: 2)

refused { Author.create!(name: 'second') }
refused { Author.create!(name: nil) }
refused { author.destroy! }
refused { db.select_all('SELECT * FROM missing') }
Book.find(book.id).update!(title: 'changed')
refused { book.update!(title: 'stale') }

Author.transaction do
  p Author.create!(name: 'kept').id
  refused { Author.transaction(requires_new: true) { 2.times { Author.create!(name: 'undone') } } }
  p Author.count, Thread.new { Author.count }.value
end
refused { Author.transaction { Book.delete_all && Author.find(99) } }

db.rename_column(:authors, :name, :label)
db.remove_column(:books, :details)
Book.reset_column_information
p Book.find(book.id).attributes, db.tables.sort
ActiveRecord::SchemaDumper.dump
