#include "bench/requests.h"

#include <optional>

#include "base/base64.h"
#include "base/text/json_string.h"

namespace lockstep::bench {
namespace {

// Up to the headers that all requests have.
std::string begin(const Options& options, const std::string& line) {
  std::string head = line + " HTTP/1.1\r\nHost: bench\r\n";
  if (options.user.empty()) return head;
  head += "Authorization: Basic ";
  append_base64(head, options.user);
  return head + "\r\n";
}

std::string get(const Options& options, const std::string& target) {
  return begin(options, "GET " + target) + "\r\n";
}

constexpr char kInsert[] = "INSERT INTO lockstep_bench(value) VALUES(?)";
constexpr char kSelect[] = "SELECT value FROM lockstep_bench WHERE id=?";

constexpr char kUpdate[] = "UPDATE lockstep_bench SET value=value+1 WHERE id=?";

// The same text every time, so that a server may keep it prepared; the values differ.
std::string body_of(std::string_view sql, const std::vector<std::uint64_t>& values) {
  const std::string quoted = json_string(sql);
  const bool takes_value = sql.find('?') != std::string_view::npos;
  std::string body = "[";
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (i > 0) body += ',';
    body += '[' + quoted + (takes_value ? ',' + std::to_string(values[i]) : "") + ']';
  }
  return body + ']';
}

std::string etcd_request(const Options& options, bool writes, std::uint64_t number) {
  std::string encoded;
  append_base64(encoded, "lockstep_bench/" + std::to_string(number));
  const std::string key = R"({"key":")" + encoded + '"';
  if (writes) return post(options, "/v3/kv/put", key + R"(,"value":"MQ=="})");
  return post(options, "/v3/kv/range",
              key + (options.level == "none" ? R"(,"serializable":true})" : "}"));
}

}  // namespace

std::string post(const Options& options, const std::string& target, const std::string& body,
                 const std::string& key) {
  return begin(options, "POST " + target) +
         (key.empty() ? key : "Idempotency-Key: " + key + "\r\n") +
         "Content-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
         "\r\n\r\n" + body;
}

// Scattered over the rows; each once before any comes again, as the stride is prime (unless it
// divides the rows).
std::uint64_t row_at(const Options& options, std::uint64_t number) {
  constexpr std::uint64_t kStride = 7919;
  return 1 + number * kStride % options.rows;
}

std::vector<std::string> preparation(const Options& options) {
  if (options.work == Work::ready || !options.sql.empty()) return {};
  if (options.etcd) {
    std::vector<std::string> puts;
    for (std::uint64_t row = 1; options.work == Work::read && row <= options.rows; ++row)
      puts.push_back(etcd_request(options, true, row));
    return puts;
  }
  std::vector<std::string> requests = {post(
      options, "/db/execute",
      R"x(["CREATE TABLE IF NOT EXISTS lockstep_bench (id INTEGER PRIMARY KEY, value INTEGER)"])x")};
  if (options.work != Work::write) {
    requests.push_back(post(
        options, "/db/execute",
        R"x([["WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<?) INSERT OR IGNORE INTO lockstep_bench SELECT i,i FROM n",)x" +
            std::to_string(options.rows) + "]]"));
  }
  return requests;
}

std::string make_request(const Options& options, std::uint64_t number, const HranaStream& stream) {
  if (options.work == Work::ready) return get(options, "/readyz");
  const bool inserts = options.work == Work::write;
  const bool writes = inserts || (options.work == Work::mixed && number % 2 == 1);
  if (options.etcd) return etcd_request(options, writes, writes ? number : row_at(options, number));
  const bool ours = options.sql.empty();
  std::vector<std::uint64_t> values(options.statements);
  for (unsigned i = 0; i < options.statements; ++i) {
    const std::uint64_t statement = number * options.statements + i;
    values[i] = inserts && ours ? statement : row_at(options, statement);
  }
  std::string_view sql = options.sql;
  if (ours) sql = inserts ? kInsert : writes ? kUpdate : kSelect;
  const std::string key = options.keys.empty() ? "" : options.keys + '-' + std::to_string(number);
  if (options.hrana) {
    const auto argument = sql.contains('?') ? std::optional(values.front()) : std::nullopt;
    return stream.request(options, hrana_statement(sql, argument), key);
  }
  return post(options, writes ? "/db/execute" : "/db/query?level=" + options.level,
              body_of(sql, values), key);
}

bool is_good(const Options& options, const Reply& reply) {
  if (reply.status != 200) return false;
  return options.work == Work::ready || reply.body.find("\"error\"") == std::string_view::npos;
}

}  // namespace lockstep::bench
