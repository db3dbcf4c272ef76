#include "bench/transfer.h"

#include <array>
#include <string_view>
#include <utility>

#include "bench/requests.h"

namespace lockstep::bench {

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
  return stream_.request(*options_, statements_.front());
}

std::optional<std::string> Transfers::next(const Reply& reply) {
  if (statements_.empty()) return std::nullopt;
  stream_.continue_from(reply);
  if (reply.body.contains("SQLITE_BUSY_SNAPSHOT")) {
    next_ = 0;
    return stream_.request(*options_, hrana_statement("ROLLBACK"));
  }
  if (!is_good(*options_, reply)) {
    stream_ = {};
    return std::nullopt;
  }
  if (next_ == statements_.size()) return std::nullopt;
  return stream_.request(*options_, statements_[next_++]);
}

}  // namespace lockstep::bench
