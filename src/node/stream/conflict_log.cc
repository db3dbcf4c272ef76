#include "node/stream/conflict_log.h"

#include <algorithm>
#include <tuple>

#include "base/instruments.h"
#include "node/common/types.h"
#include "node/stream/step.h"

namespace lockstep::node {
namespace {

// At these limits, the text or subject whose last conflict is the oldest is forgotten.
constexpr Tunable<std::size_t> kConflictTextsMax{"conflict_texts_max", 100};
constexpr Tunable<std::size_t> kConflictSubjectsMax{"conflict_rows_max", 256};
// A score rises if more than one in nine transactions conflicts.
constexpr unsigned kScoreOfConflict = 8;
constexpr Tunable<unsigned> kConflictsOfHotSubject{"hot_row_conflicts", 3};
constexpr Tunable<unsigned> kSubjectsOfHotText{"hot_statement_rows", 8};
constexpr Tunable<Duration> kHotTime{"hot_row_time", seconds(10)};

std::string_view shortened_sql_of(const Blob& command) {
  return sql_of(command).substr(0, RequestStatus::kSqlBytesMax);
}

}  // namespace

ConflictLog::Text& ConflictLog::counted(const Blob& command, TimePoint now) {
  const std::string_view sql = shortened_sql_of(command);
  if (texts_.size() == kConflictTextsMax() && !texts_.contains(sql))
    texts_.erase(
        std::ranges::min_element(texts_, {}, [](auto& each) { return each.second.heat.last; }));
  Text& text = texts_[std::string(sql)];
  ++text.conflicts;
  text.heat.last = now;
  return text;
}

void ConflictLog::raise(Heat& heat, unsigned conflicts_to_heat, TimePoint now) {
  heat.last = now;
  heat.score += kScoreOfConflict;
  if (heat.score < conflicts_to_heat * kScoreOfConflict) return;
  heat.score = 0;
  hot_until_ = heat.hot_until = now + kHotTime();
}

void ConflictLog::count(const Blob& command, TimePoint now) {
  counted(command, now);
}

void ConflictLog::blame(const Blob& command, std::optional<sql::RowId> row, TimePoint now) {
  Text& text = counted(command, now);
  const std::uint64_t id = row ? *row : wire::digest_of(command.view());
  if (!subjects_.contains(id)) {
    if (subjects_.size() == kConflictSubjectsMax())
      subjects_.erase(
          std::ranges::min_element(subjects_, {}, [](auto& each) { return each.second.last; }));
    raise(text.heat, kSubjectsOfHotText(), now);
  }
  Heat& subject = subjects_[id];
  raise(subject, kConflictsOfHotSubject(), now);
  text.subject_hot_until = std::max(text.subject_hot_until, subject.hot_until);
}

void ConflictLog::blame_insert(const Blob& command, TimePoint now) {
  raise(counted(command, now).heat, kSubjectsOfHotText(), now);
}

void ConflictLog::committed(std::span<const sql::RecordedStatement> statements,
                            std::span<const sql::ChangedRow> rows) {
  if (texts_.empty()) return;
  const auto lower = [](Heat& heat) { heat.score -= std::min(heat.score, 1U); };
  const auto lower_subject = [&](std::uint64_t id) {
    if (const auto found = subjects_.find(id); found != subjects_.end()) lower(found->second);
  };
  for (const sql::RecordedStatement& statement : statements) {
    const auto text = texts_.find(shortened_sql_of(statement.command));
    if (text == texts_.end()) continue;
    lower(text->second.heat);
    lower_subject(wire::digest_of(statement.command.view()));
  }
  for (const sql::ChangedRow& changed : rows) lower_subject(changed.row);
}

bool ConflictLog::is_hot(const Blob& command, TimePoint now) const {
  const auto text = texts_.find(shortened_sql_of(command));
  if (text == texts_.end()) return false;
  if (now < text->second.heat.hot_until) return true;
  if (now >= text->second.subject_hot_until) return false;
  const auto subject = subjects_.find(wire::digest_of(command.view()));
  return subject != subjects_.end() && now < subject->second.hot_until;
}

std::vector<sql::RowId> ConflictLog::hot_rows(TimePoint now) const {
  std::vector<sql::RowId> rows;
  for (const auto& [id, subject] : subjects_)
    if (now < subject.hot_until) rows.push_back(id);
  return rows;
}

std::vector<StreamsStatus::Conflict> ConflictLog::list(TimePoint now) const {
  std::vector<StreamsStatus::Conflict> all;
  all.reserve(texts_.size());
  for (const auto& [sql, text] : texts_)
    all.push_back({.sql = sql,
                   .count = text.conflicts,
                   .age = now - text.heat.last,
                   .keeps_writer = now < std::max(text.heat.hot_until, text.subject_hot_until)});
  std::ranges::sort(all, [](const auto& a, const auto& b) {
    return std::tie(b.count, a.sql) < std::tie(a.count, b.sql);
  });
  return all;
}

}  // namespace lockstep::node
