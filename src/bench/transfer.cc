#include "bench/transfer.h"

#include <array>
#include <string_view>
#include <utility>

#include "bench/requests.h"

namespace lockstep::bench {
namespace {

std::string hrana_statement(std::string_view sql, std::optional<std::uint64_t> account = {}) {
  const std::string arguments =
      account ? R"({"type":"integer","value":")" + std::to_string(*account) + R"("})" : "";
  return R"({"sql":")" + std::string(sql) + R"(","args":[)" + arguments + "]}";
}

std::string baton_in(std::string_view body) {
  constexpr std::string_view kKey = R"("baton":")";
  const std::size_t key = body.find(kKey);
  if (key == std::string_view::npos) return "null";
  const std::size_t begin = key + kKey.size();
  return '"' + std::string(body.substr(begin, body.find('"', begin) - begin)) + '"';
}

}  // namespace

std::string Transfers::begin(const Options& options, std::uint64_t number) {
  const std::uint64_t from = row_at(options, 2 * number);
  const std::array<std::pair<std::string_view, std::uint64_t>, 3> steps{
      {{"SELECT value FROM lockstep_bench WHERE id=?", from},
       {"UPDATE lockstep_bench SET value=value-1 WHERE id=?", from},
       {"UPDATE lockstep_bench SET value=value+1 WHERE id=?", row_at(options, 2 * number + 1)}}};
  options_ = &options;
  statements_.clear();
  if (options.transaction == Transaction::request) {
    std::string body;
    for (const auto& [sql, account] : steps)
      body += (body.empty() ? "[[\"" : ",[\"") + std::string(sql) + "\"," +
              std::to_string(account) + ']';
    return post(options, "/db/request?transaction", body + ']');
  }
  const bool is_immediate = options.transaction == Transaction::immediate;
  statements_.push_back(hrana_statement(is_immediate ? "BEGIN IMMEDIATE" : "BEGIN"));
  for (const auto& [sql, account] : steps) statements_.push_back(hrana_statement(sql, account));
  statements_.push_back(hrana_statement("COMMIT"));
  next_ = 1;
  return request_for(statements_.front());
}

std::optional<std::string> Transfers::next(const Reply& reply) {
  if (statements_.empty()) return std::nullopt;
  baton_ = baton_in(reply.body);
  if (reply.body.contains("SQLITE_BUSY_SNAPSHOT")) {
    next_ = 0;
    return request_for(hrana_statement("ROLLBACK"));
  }
  if (!is_good(*options_, reply)) {
    baton_ = "null";
    return std::nullopt;
  }
  if (next_ == statements_.size()) return std::nullopt;
  return request_for(statements_[next_++]);
}

std::string Transfers::request_for(const std::string& statement) const {
  return post(
      *options_, "/v2/pipeline",
      R"({"baton":)" + baton_ + R"(,"requests":[{"type":"execute","stmt":)" + statement + "}]}");
}

}  // namespace lockstep::bench
