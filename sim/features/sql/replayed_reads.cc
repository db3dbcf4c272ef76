#include "sim/features/sql/replayed_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "api/json/json_request.h"
#include "sim/clients/any_request.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/differential.h"

namespace lockstep::sim {
namespace {

bool is_select(std::string_view text) {
  return (text.starts_with("SELECT") || text.starts_with("WITH")) && !text.contains(';');
}

bool follows_from_rows(std::string_view text) {
  constexpr std::array kOthers = {"random", "'now'", "CURRENT_", "f5_data"};
  return is_select(text) &&
         std::ranges::none_of(kOthers, [text](const char* word) { return text.contains(word); });
}

bool makes_statistics(const wire::Statement& statement) {
  return statement.sql.starts_with("ANALYZE") || statement.sql == "PRAGMA optimize";
}

std::string as_said(sql::StatementResult result, const api::RenderOptions& options) {
  sql::CommandResult whole;
  whole.statements.push_back(std::move(result));
  const auto body =
      api::render({.result = &whole, .error = {}, .time = {}, .raft_index = {}}, options);
  return body ? results_in(*body).at(0) : body.error().text;
}

}  // namespace

ReplayedReads::ReplayedReads(Violations& violations, TimePoint now,
                             const std::vector<GivenRead>& reads)
    : violations_(violations), now_(now) {
  for (const GivenRead& given : reads) {
    const AnyRequest& asked = given.answer.asked;
    const std::string& target = asked.request.target;
    const api::ParseOptions options{
        .kind = wire::CommandKind::query,
        .transaction = target.contains("&transaction"),
        .db_timeout = milliseconds(target.contains("&db_timeout") ? 1 : 0)};
    open_.push_back({.first = given.first,
                     .last = given.last,
                     .command = api::parse_statements(asked.request.body, options).value(),
                     .render = asked.render,
                     .said = results_in(given.answer.body)});
  }
}

bool ReplayedReads::is_right(Read& read, PlainSqlite& plain) {
  const wire::Command command = wire::decode_command(read.command).value();
  std::vector<wire::Statement> asked;
  for (const wire::Statement& each : command.statements)
    if (!each.sql.empty()) asked.push_back(each);
  if (command.transaction) read.right = 0;
  for (; read.right < std::min(asked.size(), read.said.size()); ++read.right) {
    const wire::Statement& statement = asked[read.right];
    const std::string& said = read.said[read.right];
    if (said == sql::kQueryTimeout || said == sql::kReadInterrupted) {
      const auto is_long = [&](const auto& each) {
        return is_select(each.sql) && plain.is_long(each);
      };
      const bool may_end = command.db_timeout > Duration::zero() || said == sql::kReadInterrupted ||
                           std::ranges::any_of(std::span(asked).first(read.right + 1), is_long);
      read.objection =
          fmt::format("{:.300}: timed out although it is a short query", statement.sql);
      // Large reads and reads with db_timeout may time out.
      return may_end && excluded("reads that hit a resource limit");
    }
    // Only single SELECTs that depend on no randomness, time or planner statistics are compared.
    if (!follows_from_rows(statement.sql) && excluded("nondeterministic reads")) continue;
    const std::string right = as_said(plain.read(statement), read.render);
    if (said == right) continue;
    read.objection = fmt::format("{:.300}: {}", statement.sql, difference(said, right));
    return false;
  }
  read.objection = fmt::format("got {} results for {} statements", read.said.size(), asked.size());
  return read.said.size() == asked.size();
}

void ReplayedReads::judge_after(LogIndex index, std::span<const ExecutedWrite> writes,
                                PlainSqlite& plain) {
  for (const ExecutedWrite& write : writes) {
    const wire::Command command = wire::decode_command(write.command).value();
    if (std::ranges::any_of(command.statements, &makes_statistics)) has_statistics_ = true;
  }
  open_.remove_if([&](Read& read) {
    if (index < read.first) return false;
    const bool right = is_right(read, plain);
    if (!right && index < read.last) return false;
    // A reader may plan with other statistics than plain SQLite.
    if (!right && has_statistics_ && excluded("nondeterministic reads")) return true;
    violations_.judged("query result differs from plain SQLite");
    if (!right)
      violations_.report(now_, "query result differs from plain SQLite",
                         fmt::format("the result matches no state from index {} to {}: {}",
                                     read.first.value, read.last.value, read.objection));
    return true;
  });
}

}  // namespace lockstep::sim
