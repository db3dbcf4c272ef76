# frozen_string_literal: true

# The work that Active Record does. workers.py describes the arguments and the commands.
require 'active_record'
require 'json'

Base = ActiveRecord::Base
IDS = (1..).lazy.map { |count| 7 * count % 1990 }

class Author < Base; end
class Comment < Base; end
class Note < Base; end

# An article has associations for `includes`.
class Article < Base
  belongs_to :author
  has_many :comments
end

# @rbs (Integer) -> Integer
def five_reads(id)
  author = Author.find(Article.find(id).author_id)
  author.id + Comment.where(article_id: id).order(id: :desc).limit(5).to_a.size +
    Article.where(author_id: author.id).count + Article.where(id: [id, id + 1, id + 2]).pluck(:id, :title).size
end

# @rbs (Integer) -> Integer
def page(reads)
  (reads / 5).times.sum { five_reads(IDS.next) }
end

# The two reads of the associations have their keys in the text, so each is a new statement.
# @rbs (Integer) -> Integer
def includes(reads)
  (reads / 3).times.sum do
    articles = Article.where(id: IDS.next..).order(:id).limit(5).includes(:author, :comments)
    articles.sum { |article| article.author.id + article.comments.size }
  end
end

# @rbs (Integer) -> Integer
def create(records)
  records.times { |number| Note.create!(number:, body: "note #{number}") }
end

# @rbs (Integer) -> Integer
def inserts(records)
  Base.transaction { create(records) }
end

# Rails runs a test in a transaction, with a savepoint for each record.
# @rbs (Integer) -> Integer
def rails_test(records)
  Base.connection.begin_transaction(joinable: false)
  records.times.sum { |number| Note.create!(number:, body: 'test').reload.number }
ensure
  Base.connection.rollback_transaction
end

# @rbs () -> Float
def now
  Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

database, = ARGV
Base.establish_connection(adapter: database == 'postgres' ? 'postgresql' : 'sqlite3', database:)
# The guide advises this handler. raw_connection turns lazy transactions off.
unless database == 'postgres'
  Base.connection.raw_connection.busy_handler { sleep 0.001 }
  Base.connection.enable_lazy_transactions!
end
$stdout.sync = true
$stdin.each_line do |line|
  work, size = line.split
  start = now
  result = send(work, Integer(size))
  puts JSON.generate([now - start, result])
end
