#include "sim/oracles/differential.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/integrity.h"
#include "sim/oracles/plain_vectors.h"
#include "wire/joined_command.h"
#include "wire/staged_file.h"

namespace lockstep::sim {
namespace {

// Unlike JSON, it tells every two values apart.
struct Text {
  std::string operator()(wire::Null) const { return "NULL"; }
  std::string operator()(std::int64_t value) const { return std::to_string(value); }
  std::string operator()(double value) const { return fmt::format("{:#}", value); }
  std::string operator()(const std::string& value) const { return "'" + value + "'"; }
  std::string operator()(const sql::Bytes& blob) const {
    return fmt::format("blob({}, {:x})", blob.value.size(), hash64(blob.value));
  }
  std::string operator()(std::monostate) const { return "nothing"; }
  std::string operator()(const sql::SqlError& error) const {
    // The model does not say which wrong row is named.
    return fmt::format("error: {}",
                       error.text.starts_with(kVectorRefusal) ? kVectorRefusal : error.text);
  }
  std::string operator()(const sql::Counters& counters) const {
    return fmt::format("last_insert_id {}, rows_affected {}", counters.last_insert_id,
                       counters.rows_affected);
  }
  std::string operator()(const sql::Rows& rows) const {
    std::string text;
    for (const sql::Column& column : rows.columns)
      text += fmt::format("{}.{} {},", column.table, column.name, column.type);
    for (const sql::Cell& cell : rows.cells) text.append(" ").append(std::visit(*this, cell));
    return text;
  }
};

std::string text_of(const sql::CommandResult& result) {
  std::string text = result.error;
  for (const auto& each : result.statements)
    text += fmt::format("[{}]", std::visit(Text{}, each.outcome));
  return text;
}

std::string text_of(const wire::Command& command) {
  std::string text = command.transaction ? "transaction " : "";
  for (const auto& each : command.statements) text += fmt::format("[{:.300}]", each.sql);
  return text;
}

std::size_t row_count(const sql::CommandResult& table) {
  const auto* const rows =
      table.statements.empty() ? nullptr : std::get_if<sql::Rows>(&table.statements[0].outcome);
  return rows == nullptr || rows->columns.empty() ? 0 : rows->cells.size() / rows->columns.size();
}

// The row IDs of a table, and apart from them its other values, sorted by row.
std::string text_in_any_order(const sql::CommandResult& table) {
  const std::size_t count = row_count(table);
  if (count == 0) return text_of(table);
  const auto& rows = std::get<sql::Rows>(table.statements[0].outcome);
  std::string text = Text{}(sql::Rows{.columns = rows.columns});
  std::vector<std::string> values(count);
  for (std::size_t i = 0; i < rows.cells.size(); ++i) {
    const bool is_row_id = i % rows.columns.size() == 0;
    std::string& target = is_row_id ? text : values[i / rows.columns.size()];
    target.append(" ").append(std::visit(Text{}, rows.cells[i]));
  }
  std::ranges::sort(values);
  for (const std::string& row : values) text.append(";").append(row);
  return text;
}

// Of a transaction that was left open only the first error is told: a later one may be such.
bool met_a_bound(const std::string& answer) {
  return answer.contains("execute timeout") || answer.contains("query timeout") ||
         answer.contains("database or disk is full") || answer.contains("rolled back (");
}

bool is_load(const wire::Command& command) {
  return wire::load_form(command).has_value();
}

}  // namespace

bool is_all_or_nothing(const wire::Command& command) {
  return command.transaction ||
         (command.statements.size() == 1 && !command.statements.front().sql.contains(';'));
}

bool is_plenty(const wire::Room& room) {
  const auto are_many = [](std::uint32_t pages) { return pages == 0 || pages > 25'000; };
  return are_many(room.pages_max) && are_many(room.writes_max);
}

std::string difference(const std::string& said, const std::string& right) {
  const auto at = static_cast<std::size_t>(std::ranges::mismatch(said, right).in1 - said.begin());
  const std::size_t from = at < 80 ? 0 : at - 80;
  return fmt::format("got ...{}..., expected ...{}...", said.substr(from, 200),
                     right.substr(from, 200));
}

Differential::Differential(Violations& violations, TimePoint now,
                           const sql::DatabaseOptions& options)
    : violations_(violations),
      now_(now),
      options_(options),
      has_few_steps_(options.limits.write_steps_max < sql::RequestLimits{}.write_steps_max),
      keys_(violations, now, options.keys) {
  auto opened = sql::Database::open(disk_, options);
  CHECK(opened.has_value());  // The disk is empty, and nothing of it fails.
  database_ = std::move(*opened);
  plain_.emplace();
}

Status Differential::apply(const raft::Entry& entry, std::span<const ExecutedWrite> writes) {
  // The states with which backups and the change feed are compared come from a replica that applies
  // the committed log. Its last state must equal plain SQLite's.
  static_assert(excluded("the code that applies pages"));
  TRY(database_->apply({&entry, 1}));
  Unknown unknown = Unknown::nothing;
  std::size_t position = 0;
  for (const ExecutedWrite& write : writes) {
    note_omitted_commits(entry, position++);
    if (has_keys_on_streams_ && write.is_of_stream) keys_.note_unseen_key();
    TRY_ASSIGN(const wire::Command command, wire::decode_command(write.command));
    const auto is_generated = [](const wire::Statement& each) {
      return each.sql.contains(kGeneratedPrefix);
    };
    if (!is_load(command) && std::ranges::any_of(command.statements, is_generated)) {
      // The generated programs have their own oracle, but share the keys and the write queue.
      if (!write.is_of_stream) {
        judge_seed(command, entry.index);
        if (!is_executed(command, write.result)) continue;
      }
      const bool is_mixed =
          wire::is_numbered(command.key) && !std::ranges::all_of(command.statements, is_generated);
      unknown = std::max(unknown, is_mixed ? Unknown::all : Unknown::counters);
      continue;
    }
    if (write.is_of_stream) {
      // A repeat or a claim uses a statement's seed again, but only one of the runs may commit.
      for (const StreamStatement& each : write.statements)
        if (wire::first_sql_of(each.command).contains("random"))
          judge_seed(wire::decode_command(each.command).value(), entry.index);
      // A stream has counters of its own. Its client checks its results.
      if (unknown != Unknown::all) follow_stream(write, entry.index);
      unknown = std::max(unknown, Unknown::counters);
      continue;
    }
    judge_seed(command, entry.index);
    if (!is_executed(command, write.result)) continue;
    // The replica has no state between two requests of a batch that plain SQLite could go on from.
    unknown = unknown == Unknown::nothing ? follow(command, write, entry.index) : Unknown::all;
  }
  note_omitted_commits(entry, position);
  if (unknown == Unknown::nothing) return {};
  return unknown == Unknown::all ? take_all() : take_counters();
}

// A stream's commit without a write still stores its key, also in an entry with other requests.
void Differential::note_omitted_commits(const raft::Entry& entry, std::size_t position) {
  if (!has_keys_on_streams_ || writes_ == nullptr) return;
  const std::size_t commits =
      writes_->omitted_commits({.index = entry.index, .term = entry.term}, position);
  for (std::size_t i = 0; i < commits; ++i) keys_.note_unseen_key();
}

void Differential::follow_stream(const ExecutedWrite& write, LogIndex index) {
  // A stream's PRAGMAs are not reported. The programs of
  // sim/features/transactions/oracles/program_tables.h turn foreign keys on wherever they matter.
  if (write.command.contains(" pr_")) {
    wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
    writer.statement("PRAGMA foreign_keys = ON");
    const std::string pragma = writer.take();
    plain_->run_in_stream(wire::decode_command(pragma).value(), {});
  }
  for (const StreamStatement& each : write.statements) {
    ReportedKeys keys(each.keys);
    plain_->run_in_stream(wire::decode_command(each.command).value(),
                          each.keys.empty() ? KeyChoice() : KeyChoice(std::ref(keys)));
    violations_.judged("wrong generated key", each.keys.size());
    if (const std::string objection = keys.objection(); !objection.empty())
      violations_.report(now_, "wrong generated key",
                         fmt::format("index {}: '{:.300}' {}", index.value,
                                     wire::first_sql_of(each.command), objection));
  }
  plain_->end_stream();
}

void Differential::judge_seed(const wire::Command& command, LogIndex index) {
  violations_.judged("random seed reused");
  const bool is_new =
      seed_halves_.insert(command.seed.low).second && seed_halves_.insert(command.seed.high).second;
  // Plain SQLite derives random() from the leader's seed. No seed may be used twice.
  static_assert(excluded("random seeds"));
  if (is_new || violations_.any()) return;
  violations_.report(now_, "random seed reused",
                     fmt::format("index {}: {} repeats 64 bits of an earlier seed", index.value,
                                 text_of(command)));
}

bool Differential::is_executed(const wire::Command& command, const sql::CommandResult& result) {
  if (is_load(command)) return result.error.empty();
  if (command.kind != wire::CommandKind::execute && command.kind != wire::CommandKind::request)
    return false;
  const bool was_stored = result.first_done != LogIndex{};
  if (is_plenty(command.room) || command.key.empty() || was_stored || !met_a_bound(text_of(result)))
    return keys_.executes(command, result);
  keys_.skip(command);
  return true;
}

Differential::Unknown Differential::follow(const wire::Command& command, const ExecutedWrite& write,
                                           LogIndex index) {
  // After a load, plain SQLite resumes from the replica's file. Other checks compare a loaded
  // database with its source.
  if (is_load(command) && excluded("the database after a load")) return Unknown::all;
  const std::string said = text_of(write.result);
  // That it has met a bound is not taken on the node's word alone.
  const bool is_bounded =
      has_few_steps_ || command.db_timeout > Duration::zero() || !is_plenty(command.room);
  // Plain SQLite has no quota and no db_timeout. An atomic request that hits one must change
  // nothing. After any other, the comparison resumes from the node's file.
  if (is_bounded && met_a_bound(said) && excluded("writes that hit a resource limit"))
    return is_all_or_nothing(command) ? Unknown::counters : Unknown::all;
  const std::string right = text_of(
      plain_->run(command, write.reserved.empty() ? KeyChoice() : keys_above(write.reserved)));
  const auto optimizes = [](const wire::Statement& each) { return each.sql == "PRAGMA optimize"; };
  // What PRAGMA optimize analyzes depends on the earlier queries of the leader's connection.
  if (std::ranges::any_of(command.statements, optimizes) && excluded("query plans of writes"))
    return Unknown::all;
  const auto vacuums = [](const wire::Statement& each) { return each.sql == "VACUUM"; };
  // After a VACUUM, the last row ID depends on Lockstep's system tables.
  if (std::ranges::any_of(command.statements, vacuums) && excluded("the last row ID after VACUUM"))
    return command.statements.size() == 1 ? Unknown::counters : Unknown::all;
  violations_.judged("write result differs from plain SQLite");
  if (said == right || violations_.any()) return Unknown::nothing;
  const std::string cause = first_divergence(index);
  // After a divergence, the request that reveals it is of little interest.
  violations_.report(
      now_, "write result differs from plain SQLite",
      cause.empty()
          ? fmt::format("index {}: {}: {}", index.value, text_of(command), difference(said, right))
          : fmt::format("{}A later write (at {} in the log) then returned a wrong result.", cause,
                        index.value));
  return Unknown::nothing;
}

Result<std::string> Differential::file() {
  TRY(database_->checkpoint(sql::Checkpoint::beside_writer));
  return disk_.contents(sql::kMainName).value();
}

Status Differential::take_all() {
  TRY_ASSIGN(std::string bytes, file());
  plain_.emplace(std::move(bytes));
  return take_counters();
}

Status Differential::take_counters() {
  TRY(database_->durable_point());
  const storage::DurableState state = database_->durable();
  plain_->set_counters({state.last_insert_id, state.rows_affected});
  return {};
}

Result<std::string> Differential::table_difference() {
  TRY_ASSIGN(std::string bytes, file());
  auto found = PlainSqlite(std::move(bytes)).tables();
  for (auto& [name, rows] : plain_->tables()) {
    if (name.starts_with(kHranaPrefix) || name.starts_with(kGeneratedPrefix)) continue;
    violations_.judged("rows differ from plain SQLite");
    // The change workload fills these with CREATE TABLE AS SELECT, so the query plan decides which
    // row gets which ID. A connection that has created an index may plan unlike a new one.
    const bool has_any_order = (name == "cs" || name == "cr") && excluded("query plans of writes");
    const std::string said = has_any_order ? text_in_any_order(found[name]) : text_of(found[name]);
    const std::string right = has_any_order ? text_in_any_order(rows) : text_of(rows);
    if (said != right)
      return fmt::format("table {} has {} rows, and in plain SQLite {}: {}", name,
                         row_count(found[name]), row_count(rows), difference(said, right));
  }
  return "";
}

Status Differential::compare_rows() {
  TRY_ASSIGN(const std::string differs, table_difference());
  if (!differs.empty() && !violations_.any()) {
    const std::string cause = first_divergence(status().applied.next());
    violations_.report(now_, "rows differ from plain SQLite", cause.empty() ? differs : cause);
  }
  TRY_ASSIGN(std::string bytes, file());
  judge_integrity(violations_, now_, std::move(bytes),
                  fmt::format("the database at index {}", status().applied.value));
  return {};
}

std::string Differential::first_divergence(LogIndex end) const {
  if (!log_) return "";
  Violations ignored;
  Differential again(ignored, now_, options_);
  for (LogIndex at{1}; at < end; at = at.next()) {
    const raft::Entry* const entry = log_(at);
    if (entry == nullptr) break;
    const auto writes = writes_->writes(at, entry->term);
    if (!again.apply(*entry, writes)) break;
    const std::string differs = writes.empty() ? "" : again.table_difference().value_or("");
    if (differs.empty()) continue;
    // Of a batch, a request that failed is the likeliest to have left something behind.
    const auto has_failed = [](const ExecutedWrite& each) {
      return !each.result.error.empty() ||
             std::ranges::any_of(each.result.statements, &sql::failed);
    };
    const auto failed = std::ranges::find_if(writes, has_failed);
    const ExecutedWrite& shown = failed != writes.end() ? *failed : writes.front();
    const wire::Command command = wire::decode_command(shown.command).value();
    // The error may follow results that are too long to show.
    sql::CommandResult returned = shown.result;
    if (std::ranges::any_of(returned.statements, &sql::failed))
      std::erase_if(returned.statements, std::not_fn(&sql::failed));
    return fmt::format(
        "the tables first differ after index {}, which holds {}{:.260}.\nIt returned "
        "{:.200}{}.\nThen {}\n",
        at.value, writes.size() == 1 ? "" : fmt::format("{} requests, among them ", writes.size()),
        text_of(command), text_of(returned),
        failed != writes.end() && is_all_or_nothing(command) ? ", so it should have had no effect"
                                                             : "",
        differs);
  }
  return "";
}

}  // namespace lockstep::sim
