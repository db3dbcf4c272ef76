#include "sim/features/undo/undo_drill.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/text/json_string.h"
#include "restore/rows/commit_reversal.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/features/sql/random_sql.h"
#include "sim/features/undo/memory_files.h"
#include "sim/features/undo/table_undo.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/integrity.h"
#include "sim/oracles/sqlite_file.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace undo {
namespace {

constexpr Rule kLostWrite{"undo lost a later write"};
constexpr Rule kWrongRows{"undo gives the wrong rows"};
constexpr int kRounds = 12;
constexpr int kTableRounds = 4;

using Key = std::pair<std::string, std::string>;  // The table, and the key as a preview shows it.
using Row = std::vector<std::string>;             // It is empty if there is no such row.

struct State {
  explicit State(std::string bytes) : file(std::move(bytes)) {
    SqliteFile database(file);
    for (std::uint64_t i = 0; i < RandomSql::kTables; ++i) {
      const std::string table = RandomSql::table_name(i);
      for (const Row& row : database.rows("SELECT quote(id), quote(a), quote(b) FROM " + table))
        rows[{table, "\"id\"=" + row.front()}] = row;
    }
    orphans = database.rows("PRAGMA foreign_key_check").size();
    for (const Row& row :
         database.rows("SELECT sql FROM sqlite_schema WHERE name GLOB 'gen_*' ORDER BY name"))
      schema += row.front();
  }
  [[nodiscard]] Row at(const Key& key) const { return rows.contains(key) ? rows.at(key) : Row(); }

  std::string file;
  std::map<Key, Row> rows;
  std::size_t orphans = 0;
  std::string schema;
};

// What the undo makes of a row if no constraint objects. Nullopt: a later write conflicts with it.
std::optional<Row> reverted(const Row& before, const Row& after, const Row& present) {
  if (before == after || present == before) return present;
  if (present == after) return before;
  if (before.empty() || after.empty() || present.empty()) return std::nullopt;
  Row result = present;
  bool is_as_left = true;
  for (std::size_t i = 0; i < result.size(); ++i) {
    if (before[i] == after[i]) continue;
    is_as_left = is_as_left && present[i] == after[i];
    result[i] = before[i];
  }
  return is_as_left || result == present ? std::optional(result) : std::nullopt;
}

struct Round {
  State before;  // The mistake lies between this state and the next.
  State after;
  State previewed;
  State present;  // The script meets this state.
  bool may_skip = false;
  std::set<Key> skipped = {};  // According to the preview.

  [[nodiscard]] std::optional<Row> wanted(const Key& key, const State& state) const {
    return reverted(before.at(key), after.at(key), state.at(key));
  }
  [[nodiscard]] std::set<Key> keys_with(const State& other) const {
    std::set<Key> keys;
    for (const State* state : {&before, &after, &present, &other})
      for (const auto& [key, row] : state->rows) keys.insert(key);
    return keys;
  }
  [[nodiscard]] std::string story_of(const Key& key) const {
    return fmt::format(
        "{} {} was {} before the commit, {} after it, {} at the preview and {} at the undo",
        key.first, key.second, before.at(key), after.at(key), previewed.at(key), present.at(key));
  }
};

class UndoDrill : public Drill {
 public:
  explicit UndoDrill(World& world) : Drill(world, "undo drill"), sql_(rng_.derive("sql")) {}

  void run_round() {
    if (has_ended_ || !converge()) return;
    round_began_ = world_.now();
    Round round{.before = write(sql_.schema()),
                .after = write_some(rng_.between(1, 4)),
                .previewed = write_some(rng_.below(4)),
                .present = write_some(rng_.below(3)),
                .may_skip = rng_.chance(2, 3)};
    if (has_ended_ || round.before.rows == round.after.rows || world_.violations().any()) return;
    const std::string script = preview(round);
    if (script.empty()) return;
    const std::optional<api::Response> response = send(http_request("POST", "/db/load", script));
    const State result = write({});
    if (has_ended_) return;
    if (response && response->status == 200 && !response->body.contains("\"error\""))
      return judge_result(round, result);
    expect(kWrongRows, round.present.rows != round.previewed.rows,
           "the undo failed without a write since its preview: " +
               (response ? response->body : "timeout"));
    expect(kLostWrite, result.rows == round.present.rows && result.schema == round.present.schema,
           "an undo that failed has changed the database");
  }

  void restore_table() {
    const TableUndo undo(rng_);
    ask(http_request("POST", "/db/load", undo.damaged()));
    if (has_ended_ || !converge()) return;
    round_began_ = world_.now();
    const std::string backup = ask(http_request("GET", "/db/backup"));
    if (has_ended_) return;
    const Result<std::string> script = undo.plan(backup);
    if (script) ask(http_request("POST", "/db/load", *script));
    SqliteFile result(ask(http_request("GET", "/db/backup")));
    if (has_ended_) return;
    const std::string differs =
        script ? contents_difference(result.contents(Fidelity::dump), undo.repaired())
               : script.error().text;
    expect(kWrongRows, differs.empty(), "the undo of " + undo.mistake() + ": " + differs);
  }

 private:
  // If the leader keeps a short log, one reordered message can make a follower need a snapshot. The
  // follower abandons its requests to install that, so the drill no longer knows the state.
  std::optional<api::Response> send(const api::Request& request) {
    if (has_ended_) return std::nullopt;
    const std::size_t node = rng_.below(world_.size());
    std::optional<api::Response> response = world_.ask(node, request);
    has_ended_ = response && response->status == 503 &&
                 world_.trace().causes().has_lasted(CauseKind::short_log, {node}, round_began_) &&
                 excluded("drills whose node installs a snapshot");
    return response;
  }

  std::string ask(const api::Request& request) {
    const std::optional<api::Response> response = send(request);
    if (has_ended_) return "";
    const bool is_ok = expect("healthy request failed", response && response->status == 200,
                              request.target + " failed");
    return is_ok && response ? response->body : "";
  }

  // Runs the statements in one commit, and returns the database afterwards.
  State write(std::vector<std::string> statements) {
    for (std::string& each : statements) each = json_string(each);
    if (!statements.empty())
      ask(http_request("POST", "/db/execute", fmt::format("[{}]", fmt::join(statements, ","))));
    return State(ask(http_request("GET", "/db/backup")));
  }

  State write_some(std::size_t count) {
    std::vector<std::string> statements(count);
    std::ranges::generate(statements, [this] { return sql_.statement(); });
    return write(std::move(statements));
  }

  // Returns the script, or "" if there is none.
  std::string preview(Round& round) {
    MemoryFiles files;
    std::string script;
    restore::CommitReversal request{.before = files.add(round.before.file),
                                    .after = files.add(round.after.file),
                                    .present = files.add(round.previewed.file),
                                    .may_skip_rows = round.may_skip};
    request.on_skipped = [&round](const restore::SkippedRow& row) {
      round.skipped.emplace(row.table, row.key);
      return Status();
    };
    const auto plan = restore::plan_commit_reversal(request, [&script](std::string_view piece) {
      script += piece;
      return Status();
    });
    if (!expect(kWrongRows, plan.has_value(),
                plan ? "" : "the preview failed: " + plan.error().text))
      return "";
    judge_preview(round, !script.empty());
    if (plan->alternative) {
      request.selection = plan->alternative->selection;
      const auto advised = restore::plan_commit_reversal(request, nullptr);
      expect(kWrongRows, advised && advised->has_script,
             "the selection that the refusal suggests is refused too");
    }
    return script;
  }

  // Only a constraint between rows can block a row without a conflict, and the rows before the
  // commit satisfied all but foreign keys.
  void judge_preview(const Round& round, bool has_script) {
    const std::string& schema = round.before.schema;
    const bool may_be_blocked =
        round.before.orphans > 0 || (round.previewed.rows != round.after.rows &&
                                     (schema.contains("UNIQUE") || schema.contains("REFERENCES")));
    bool has_work = false;
    for (const Key& key : round.keys_with(round.previewed)) {
      const std::optional<Row> wanted = round.wanted(key, round.previewed);
      const bool is_due = wanted && *wanted != round.previewed.at(key);
      if (round.skipped.contains(key))
        expect(kWrongRows, !wanted || (is_due && may_be_blocked),
               "the preview skips a row without a cause: " + round.story_of(key));
      else
        expect(kLostWrite, wanted.has_value(),
               "the preview hides a conflict: " + round.story_of(key));
      has_work = has_work || (is_due && !round.skipped.contains(key));
    }
    expect(kWrongRows, has_script == (has_work && (round.may_skip || round.skipped.empty())),
           fmt::format("the preview skips {} rows, and wrongly has {} script", round.skipped.size(),
                       has_script ? "a" : "no"));
  }

  // The script touches only the rows that the preview has announced.
  void judge_result(const Round& round, const State& result) {
    for (const Key& key : round.keys_with(result)) {
      const bool is_announced = !round.skipped.contains(key) &&
                                round.wanted(key, round.previewed) != round.previewed.at(key);
      const std::optional<Row> wanted =
          is_announced ? round.wanted(key, round.present) : round.present.at(key);
      expect(kLostWrite, wanted || round.may_skip,
             "the undo succeeded in spite of a conflict: " + round.story_of(key));
      const Row expected = wanted.value_or(round.present.at(key));
      expect(result.at(key) == round.present.at(key) ? kWrongRows : kLostWrite,
             result.at(key) == expected,
             fmt::format("{}. It is now {}; expected {}", round.story_of(key), result.at(key),
                         expected));
    }
    expect(kLostWrite, result.orphans <= round.present.orphans,
           "the undo has left rows without their parents");
    expect(kWrongRows, result.schema == round.present.schema, "the undo has changed the schema");
    judge_integrity(world_.violations(), world_.now(), result.file, "the database after an undo");
  }

  RandomSql sql_;
  TimePoint round_began_;
  bool has_ended_ = false;
};

}  // namespace
}  // namespace undo

void run_undo_drill(World& world) {
  undo::UndoDrill drill(world);
  for (int round = 0; round < undo::kRounds; ++round) drill.run_round();
  for (int round = 0; round < undo::kTableRounds; ++round) drill.restore_table();
}

}  // namespace lockstep::sim
