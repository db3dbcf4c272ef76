# frozen_string_literal: true

# A page with five reads and one write in Active Record. compare.py describes the arguments and the commands.
require 'active_record'
require 'json'

ARTICLES = 200

class Author < ActiveRecord::Base; end
class Article < ActiveRecord::Base; end
class Comment < ActiveRecord::Base; end

# @rbs () -> Float
def now
  Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

# @rbs (Integer) -> void
def page(id)
  author = Author.find(Article.find(id).author_id)
  Comment.where(article_id: id).order(id: :desc).limit(5).to_a
  Article.where(author_id: author.id).count
  Article.order(id: :desc).limit(5).pluck(:id, :title)
  Article.update_counters(id, views: 1)
end

# @rbs (Float) -> Array[Float]
def time_pages(seconds)
  times = []
  deadline = now + seconds
  loop do
    start = now
    page(times.size % ARTICLES)
    times << (now - start)
    return times if now >= deadline
  end
end

# Active Record would hold all rows in an array, so this uses its driver.
# @rbs () -> Integer
def scan
  count = 0
  ActiveRecord::Base.connection.raw_connection.execute('SELECT * FROM events') { count += 1 }
  count
end

database, variant = ARGV
ActiveRecord::Base.establish_connection(adapter: database == 'postgres' ? 'postgresql' : 'sqlite3',
                                        database:, prepared_statements: variant == 'reused')
$stdout.sync = true
$stdin.each_line(chomp: true) do |command|
  result = case command
           when 'views' then Article.sum(:views)
           when 'scan' then scan
           else time_pages(Float(command))
           end
  puts JSON.generate(result)
end
