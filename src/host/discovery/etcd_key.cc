#include "host/discovery/etcd_key.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "base/base64.h"
#include "host/discovery/leader_record.h"

namespace lockstep::host {
namespace {

namespace json = boost::json;

std::string in_base64(std::string_view bytes) {
  std::string text;
  append_base64(text, bytes);
  return text;
}

class EtcdKey final : public env::LeaderKey {
 public:
  explicit EtcdKey(std::unique_ptr<KvConnection> connection)
      : connection_(std::move(connection)), key_(in_base64(connection_->config().key)) {}

  void read(std::function<void(Record)> done) override {
    call("/v3/kv/range", {{"key", key_}}, [done = std::move(done)](const Reply& reply) {
      if (!reply) return done(std::unexpected(reply.error()));
      if (!reply->as_object().contains("kvs")) return done(std::nullopt);
      done(decode_leader_record(text_at(*reply, "/kvs/0/value")));
    });
  }

  void create(env::LeaderRecord record, std::function<void(Result<bool>)> done) override {
    const json::object is_absent{
        {"key", key_}, {"target", "VERSION"}, {"result", "EQUAL"}, {"version", "0"}};
    json::object transaction;
    transaction["compare"].emplace_array().emplace_back(is_absent);
    transaction["success"].emplace_array().emplace_back(json::object{{"requestPut", put(record)}});
    call("/v3/kv/txn", transaction, [done = std::move(done)](const Reply& reply) {
      if (!reply) return done(std::unexpected(reply.error()));
      // The gateway omits a field that is false.
      const json::value* succeeded = reply->as_object().if_contains("succeeded");
      done(succeeded != nullptr && *succeeded == true);
    });
  }

  void overwrite(env::LeaderRecord record, std::function<void(Status)> done) override {
    call("/v3/kv/put", put(record), [done = std::move(done)](const Reply& reply) {
      done(reply ? Status{} : std::unexpected(reply.error()));
    });
  }

  [[nodiscard]] std::string description() const override {
    return "the etcd key \"" + connection_->config().key + "\"";
  }

 private:
  using Reply = Result<json::value>;  // The value is an object.
  using Replied = std::function<void(const Reply&)>;

  static std::string text_at(const json::value& value, std::string_view pointer) {
    boost::system::error_code error;
    const json::value* found = value.find_pointer(pointer, error);
    return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
  }

  [[nodiscard]] json::object put(const env::LeaderRecord& record) const {
    return {{"key", key_}, {"value", in_base64(encode_leader_record(record))}};
  }

  // Logs in first, if there is a user and no token.
  void call(const std::string& path, const json::object& request, Replied done) {
    const std::optional<Login>& login = connection_->config().login;
    if (!login || !token_.empty()) return post(path, request, std::move(done));
    post("/v3/auth/authenticate", {{"name", login->user}, {"password", login->password}},
         [this, path, request, done = std::move(done)](const Reply& reply) {
           if (!reply && !reply.error().text.contains("authentication is not enabled"))
             return done(reply);
           if (reply) token_ = text_at(*reply, "/token");
           post(path, request, done);
         });
  }

  void post(const std::string& path, const json::object& body, Replied done) {
    ProbeQuestion request{.path = path, .method = "POST", .body = json::serialize(body)};
    if (!token_.empty()) request.headers.emplace_back("Authorization", token_);
    connection_->send(std::move(request), [this, done = std::move(done)](const auto& response) {
      // The token may have expired, or may be unknown to the next endpoint.
      if (!response || response->status != 200) token_.clear();
      if (!response) return done(std::unexpected(response.error()));
      boost::system::error_code error;
      Reply reply = json::parse(response->body, error);
      // A page from some other server must not count as "the key is absent".
      const bool is_etcd = reply->is_object() && reply->get_object().contains("header");
      if (response->status == 404)
        return done(fail(
            Errc::io, response->error().error().text + "; use etcd's client port, usually 2379"));
      if (response->status != 200 || !is_etcd) return done(response->error());
      done(reply);
    });
  }

  const std::unique_ptr<KvConnection> connection_;
  const std::string key_;  // In base64.
  std::string token_;
};

}  // namespace

std::unique_ptr<env::LeaderKey> make_etcd_key(std::unique_ptr<KvConnection> connection) {
  return std::make_unique<EtcdKey>(std::move(connection));
}

}  // namespace lockstep::host
