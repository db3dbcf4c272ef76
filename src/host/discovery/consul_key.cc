#include "host/discovery/consul_key.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cctype>
#include <utility>

#include "host/discovery/leader_record.h"

namespace lockstep::host {
namespace {

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const char character : text) {
    const auto byte = static_cast<unsigned char>(character);
    if (std::isalnum(byte) != 0 || std::string_view("-._~/").contains(character)) {
      encoded += character;
    } else {
      encoded += fmt::format("%{:02X}", byte);
    }
  }
  return encoded;
}

class ConsulKey final : public env::LeaderKey {
 public:
  explicit ConsulKey(std::unique_ptr<KvConnection> connection)
      : connection_(std::move(connection)) {}

  void read(std::function<void(Record)> done) override {
    connection_->send(request("GET", "consistent"), [done = std::move(done)](const auto& response) {
      if (!response) return done(std::unexpected(response.error()));
      // A 404 from some other server does no harm, because creating the key would fail there.
      if (response->status == 404) return done(std::nullopt);
      boost::system::error_code error;
      const boost::json::value entries = boost::json::parse(response->body, error);
      const boost::json::value* value = entries.find_pointer("/0/Value", error);
      if (response->status != 200 || value == nullptr) return done(response->error());
      done(decode_leader_record(value->is_string() ? value->get_string().subview() : ""));
    });
  }

  void create(env::LeaderRecord record, std::function<void(Result<bool>)> done) override {
    put(record, "cas=0", std::move(done));
  }

  void overwrite(env::LeaderRecord record, std::function<void(Status)> done) override {
    put(record, "", [done = std::move(done)](const Result<bool>& stored) {
      if (!stored) return done(std::unexpected(stored.error()));
      done(*stored ? Status{} : fail(Errc::refused, "Consul refused the new value"));
    });
  }

  [[nodiscard]] std::string description() const override {
    return "the Consul key \"" + connection_->config().key + "\"";
  }

 private:
  [[nodiscard]] ProbeQuestion request(std::string method, std::string query) const {
    const KvConfig& config = connection_->config();
    const auto add = [&query](std::string_view name, const std::string& value) {
      if (value.empty()) return;
      query += fmt::format("{}{}={}", query.empty() ? "" : "&", name, percent_encoded(value));
    };
    add("dc", config.datacenter);
    add("ns", config.consul_namespace);
    add("partition", config.partition);
    const std::string key = config.key.substr(config.key.find_first_not_of('/'));
    ProbeQuestion made{
        .path = "/v1/kv/" + percent_encoded(key) + (query.empty() ? "" : "?") + query,
        .login = config.login,
        .method = std::move(method)};
    if (!config.token.empty()) made.headers.emplace_back("X-Consul-Token", config.token);
    return made;
  }

  void put(const env::LeaderRecord& record, std::string query,
           std::function<void(Result<bool>)> done) {
    ProbeQuestion made = request("PUT", std::move(query));
    made.body = encode_leader_record(record);
    connection_->send(std::move(made), [done = std::move(done)](const auto& response) {
      if (!response) return done(std::unexpected(response.error()));
      boost::system::error_code error;
      const boost::json::value stored = boost::json::parse(response->body, error);
      if (response->status != 200 || !stored.is_bool()) return done(response->error());
      done(stored.get_bool());
    });
  }

  const std::unique_ptr<KvConnection> connection_;
};

}  // namespace

std::unique_ptr<env::LeaderKey> make_consul_key(std::unique_ptr<KvConnection> connection) {
  return std::make_unique<ConsulKey>(std::move(connection));
}

}  // namespace lockstep::host
