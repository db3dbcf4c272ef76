#include "node/stream/conflict_log.h"

#include <algorithm>
#include <tuple>

#include "node/common/types.h"

namespace lockstep::node {
namespace {

constexpr std::size_t kConflictTextsMax = 100;
// A statement becomes hot after three conflicts in a row, or if more than one in nine of its
// transactions conflicts.
constexpr unsigned kScoreOfConflict = 8;
constexpr unsigned kHotScore = 3 * kScoreOfConflict;
constexpr Duration kHotTime = seconds(10);

std::string_view shortened(std::string_view sql) {
  return sql.substr(0, RequestStatus::kSqlBytesMax);
}

}  // namespace

void ConflictLog::conflicted(std::string_view sql, bool was_suspended, TimePoint now) {
  if (statements_.size() == kConflictTextsMax && !statements_.contains(shortened(sql)))
    statements_.erase(
        std::ranges::min_element(statements_, {}, [](auto& each) { return each.second.last; }));
  Statement& statement = statements_[std::string(shortened(sql))];
  ++statement.conflicts;
  statement.last = now;
  if (was_suspended) statement.score += kScoreOfConflict;
  if (statement.score < kHotScore) return;
  statement.score = 0;
  hot_until_ = statement.hot_until = now + kHotTime;
}

void ConflictLog::committed(std::string_view sql) {
  const auto found = statements_.find(shortened(sql));
  if (found != statements_.end() && found->second.score > 0) --found->second.score;
}

bool ConflictLog::is_hot(std::string_view sql, TimePoint now) const {
  const auto found = statements_.find(shortened(sql));
  return found != statements_.end() && now < found->second.hot_until;
}

std::vector<StreamsStatus::Conflict> ConflictLog::list(TimePoint now) const {
  std::vector<StreamsStatus::Conflict> all;
  all.reserve(statements_.size());
  for (const auto& [sql, statement] : statements_)
    all.push_back({.sql = sql,
                   .count = statement.conflicts,
                   .age = now - statement.last,
                   .keeps_writer = now < statement.hot_until});
  std::ranges::sort(all, [](const auto& a, const auto& b) {
    return std::tie(b.count, a.sql) < std::tie(a.count, b.sql);
  });
  return all;
}

}  // namespace lockstep::node
