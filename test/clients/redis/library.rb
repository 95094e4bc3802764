# Uses the cache of Rails for libraries_test.go, which describes the arguments and the lines.

require 'active_support'
require 'active_support/cache'
require 'securerandom'

name, database = ARGV
failure = nil # the cache swallows errors
cache = ActiveSupport::Cache::RedisCacheStore.new(
  url: "rediss://#{ENV['REDIS_USER']}:#{ENV['REDIS_PASSWORD']}@127.0.0.1:#{ENV['REDIS_PORT']}/#{database}",
  ssl_params: { ca_file: "#{ENV['CLUSTER_DIR']}/certs/clients/root/ca.crt" },
  error_handler: ->(exception:, **) { failure = exception }
)
keys = (1..5).map { |n| "#{name} #{n}" }

$stdout.sync = true
$stdin.each_line do
  failure = nil
  value = SecureRandom.hex
  cache.write_multi(keys.to_h { |key| [key, value] })
  values = cache.read_multi(*keys).values
  puts failure&.inspect || (values.size == keys.size && values.uniq.size == 1 ? 'yes' : 'no')
rescue Redis::BaseError => e
  puts e.inspect
end
