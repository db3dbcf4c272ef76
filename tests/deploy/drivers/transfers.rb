# frozen_string_literal: true

# Three threads write until the file "stop" exists. library_faults_test describes the output.
class Entry < ActiveRecord::Base; end

def report(*fields)
  $stdout.syswrite("#{fields.to_json}\n")
end

def transfer(token)
  source, target = Account.find([1, 2, 3, 4].sample(2))
  source.update!(balance: source.balance - 1)
  sleep rand * 0.02
  Account.transaction(requires_new: rand < 0.5) { target.update!(balance: target.balance + 1) }
  Entry.create!(token:, source: source.id, target: target.id).id
end

def write(name)
  token = "#{name} #{SecureRandom.hex}"
  id = if rand < 0.3
         Entry.connection.insert("INSERT INTO entries (token) VALUES ('#{token}')")
       else
         Retry.transaction { transfer(token = "#{name} #{SecureRandom.hex}") }
       end
  report('committed', token, id)
rescue StandardError => e
  if e.cause.is_a?(SQLite3::IOException)
    report('unknown', token, nil)
  elsif !e.cause.is_a?(SQLite3::BusyException)
    raise
  end
end

SQLite3::Database.prepend(Module.new do
  def initialize(...)
    super
    self.extended_result_codes = true
  end
end)
ActiveRecord::Base.connection_pool.disconnect!
TracePoint.trace(:raise) do |point|
  error = point.raised_exception
  report('error', error.code, error.message) if error.is_a?(SQLite3::Exception)
end
Rails.application.eager_load!
Thread.abort_on_exception = true
Array.new(3) do |number|
  Thread.new do
    until File.exist?('stop')
      write("ruby-#{Process.pid}-#{number}")
      sleep rand * 0.6
    end
  end
end.each(&:join)
