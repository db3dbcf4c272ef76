#include "transaction.h"

#include <string_view>
#include <utility>

#include "client/stream/sql_words.h"

namespace lockstep::library {
namespace {

using ControlKind = client::Statement::Kind;

// The name is the last word of SAVEPOINT, RELEASE and ROLLBACK TO.
std::string savepoint_name(const client::Statement& statement) {
  constexpr std::size_t kWordsMax = 8;
  return client::words_of(statement.sql, kWordsMax).back();
}

bool is_begin(const client::Statement& statement) {
  return statement.kind == ControlKind::begin || statement.kind == ControlKind::begin_deferred;
}

}  // namespace

std::optional<std::size_t> Transaction::level_of(const client::Statement& statement) const {
  if (statement.kind != ControlKind::release && statement.kind != ControlKind::rollback_to)
    return std::nullopt;
  const std::string name = savepoint_name(statement);
  for (std::size_t level = levels_.size(); level-- > 0;)
    if (levels_[level].savepoint == name) return level;
  return std::nullopt;
}

std::optional<Verdict> Transaction::intercept(const client::Statement& statement) {
  if (phase_ == Phase::none || phase_ == Phase::live) return std::nullopt;
  const ControlKind kind = statement.kind;
  if (phase_ == Phase::failed && kind != ControlKind::rollback) return run_failed(statement);
  if (kind == ControlKind::rollback_to) return Verdict{};
  if (is_begin(statement)) {
    end();
    return std::nullopt;
  }
  if (kind != ControlKind::rollback && kind != ControlKind::commit && !level_of(statement))
    return std::nullopt;
  end();
  return Verdict{};
}

std::optional<Verdict> Transaction::run_failed(const client::Statement& statement) {
  if (is_begin(statement)) return std::nullopt;
  const std::optional<std::size_t> level = level_of(statement);
  // If this failed, Rails would drop the connection, and commit the transaction's rest on a new
  // one.
  if (statement.kind == ControlKind::rollback_to) {
    if (level) {
      levels_.resize(*level + 1);
      levels_.back().is_rolled_back = true;
      if (*level == 0) phase_ = Phase::undone;
    }
    return Verdict{};
  }
  // Releasing an inner savepoint that has been rolled back claims no effect.
  if (level && levels_[*level].is_rolled_back) {
    levels_.resize(*level);
    return Verdict{};
  }
  // The program may undo a refused savepoint, which must not pass for the first one of its name.
  if (statement.kind == ControlKind::savepoint && !levels_.empty() &&
      levels_.front().savepoint == savepoint_name(statement))
    push(statement);
  const bool began_with_savepoint = !levels_.empty() && levels_.front().savepoint;
  return Verdict{
      SQLITE_ABORT_ROLLBACK,
      std::string("the transaction has failed, and statements are refused until ROLLBACK") +
          (began_with_savepoint ? ", or ROLLBACK TO its first savepoint" : "") +
          ". The cause was: " + cause_};
}

std::optional<client::Statement> Transaction::unsent_savepoint() const {
  if (phase_ != Phase::undone) return std::nullopt;
  return client::Statement(opening_sql_);
}

void Transaction::note_success(const client::Statement& statement, bool is_open) {
  if (phase_ == Phase::failed && !is_begin(statement)) return;
  if (statement.kind == ControlKind::rollback) return note_rollback();
  if (!is_open) return end();
  if (phase_ != Phase::live) {
    end();
    phase_ = Phase::live;
    opening_sql_ = statement.sql;
    return push(statement);
  }
  if (statement.kind == ControlKind::savepoint) return push(statement);
  const std::optional<std::size_t> level = level_of(statement);
  if (!level) return;
  levels_.resize(statement.kind == ControlKind::rollback_to ? *level + 1 : *level);
}

void Transaction::fail(std::string cause) {
  // A program that waits while it reads these words would repeat the refused statement for ever.
  constexpr std::string_view kLocked = "database is locked";
  if (const std::size_t at = cause.find(kLocked); at != std::string::npos)
    cause.replace(at, kLocked.size(), "a conflict");
  cause_ = std::move(cause);
  for (Level& level : levels_) level.is_rolled_back = false;
  phase_ = Phase::failed;
}

void Transaction::push(const client::Statement& statement) {
  levels_.push_back({statement.kind == ControlKind::savepoint
                         ? std::optional(savepoint_name(statement))
                         : std::nullopt});
}

void Transaction::end() {
  phase_ = Phase::none;
  levels_.clear();
}

}  // namespace lockstep::library
