# Sidekiq with its queue in the server: sidekiq_jobs.rb URL
#
# The job below runs in a process of Sidekiq's own, which loads this file. doc.go
# names the checks.
require 'sidekiq'
require 'sidekiq/api'

$stdout.sync = true
URL = ENV['SIDEKIQ_URL'] ||= ARGV.fetch(0)

Sidekiq.configure_client { |config| config.redis = { url: URL } }
Sidekiq.configure_server do |config|
  config.redis = { url: URL }
  config.options[:poll_interval_average] = 0.2 # seconds between looks for jobs that are due
end

# Job notes its argument under its name, and fails as often as it is told.
class Job
  include Sidekiq::Job
  sidekiq_options retry: 5

  def perform(name, failures = 0)
    raise 'not yet' if Sidekiq.redis { |c| c.incr("tries:#{name}") } <= failures

    Sidekiq.redis { |c| c.set("done:#{name}", 'yes') }
  end
end

def ask(fault)
  puts "ask #{fault}"
  $stdin.gets or raise 'the rig is gone'
end

def within(what)
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + 40
  until yield
    raise "not in 40 s: #{what}" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline

    sleep 0.02
  end
end

def done(name)
  within(name) { Sidekiq.redis { |c| c.get("done:#{name}") } }
end

def refused(text)
  yield
rescue Redis::CommandError => e
  raise unless e.message.include?(text)
else
  raise "no error that says #{text}"
end

CHECKS = {
  password: lambda do
    stranger = ConnectionPool.new { Redis.new(url: URL.sub(':secret@', '')) }
    refused('NOAUTH') { Sidekiq::Client.new(stranger).push('class' => Job, 'args' => ['strange']) }
  end,
  jobs: lambda do
    Job.perform_async('one')
    Job.perform_bulk([['two'], ['three']])
    %w[one two three].each { |name| done(name) }
  end,
  delayed: lambda do
    Job.perform_in(0.5, 'later')
    done('later')
  end,
  retries: lambda do
    Job.perform_async('second time', 1)
    within('a job to be tried again') { Sidekiq::RetrySet.new.size == 1 }
    Sidekiq::RetrySet.new.retry_all # it would come by itself, up to 10 s later
    done('second time')
  end,
  cut: lambda do
    ask('cut')
    Job.perform_async('after the cut')
    done('after the cut')
  end,
  restart: lambda do
    Job.perform_in(3600, 'kept')
    ask('restart')
    raise 'a job is lost' unless Sidekiq::ScheduledSet.new.size == 1

    Job.perform_async('after the restart')
    done('after the restart')
  end,
  full: lambda do
    ask('full')
    refused('OOM') { Job.perform_async('more') }
    ask('room')
    Job.perform_async('room again')
    done('room again')
  end
}.freeze

unless Sidekiq.server?
  spawn('ruby', '-S', 'sidekiq', '-r', __FILE__, '-c', '2', in: File::NULL, out: :err)
  CHECKS.each do |name, check|
    check.call
    puts "ok #{name}"
  rescue StandardError => e # whatever it is, the other checks go on
    puts "failed #{name}: #{e.class}: #{e.message.tr("\n", ' ')}"
  end
end
