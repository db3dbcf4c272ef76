#include "sim/features/transactions/oracles/program_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <source_location>
#include <utility>

#include "base/check.h"
#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::hrana {
namespace {

constexpr Rule kPromiseRule{"transaction differs from plain SQLite"};
constexpr Rule kCommitRule{"transaction outcome contradicts response"};
constexpr std::size_t kAllSteps = std::numeric_limits<std::size_t>::max();

using ProgramRows = std::vector<ProgramRow>;  // Sorted.

ProgramRows rows_in(PlainSession& session) {
  static const std::string kQuery = program_rows_query();
  const Outcome outcome = session.run({.sql = kQuery});
  CHECK(outcome.is_ok());
  ProgramRows rows;
  for (const auto& cells : outcome.rows) rows.push_back(program_row_of(cells));
  std::ranges::sort(rows);
  return rows;
}

ProgramRows rows_without_keys_in(PlainSession& session) {
  ProgramRows rows = rows_in(session);
  for (ProgramRow& row : rows) row.key = row.time = 0;
  return rows;
}

// The rows that only `rows` has.
std::string rows_missing_from(const ProgramRows& others, const ProgramRows& rows) {
  ProgramRows missing;
  std::ranges::set_difference(rows, others, std::back_inserter(missing));
  std::string text;
  for (const ProgramRow& row : missing) text += (text.empty() ? "" : ", ") + row.text();
  return "[" + text + "]";
}

class ProgramOracle {
 public:
  ProgramOracle(const ProgramHistory& history, Violations& violations, TimePoint now)
      : history_(history), violations_(violations), now_(now) {
    for (const std::string& sql : history.schema) CHECK(database_.run({.sql = sql}).is_ok());
    states_.push_back(database_.file());
    for (const std::string& name : tables_with_generated_keys())
      tables_[database_.root_page(name)] = name;
    for (const ProgramRow& row : history.rows) {
      if (row.key != 0) keys_[{row.table, row.tag}] = row.key;
      if (row.time != 0) times_[row.tag] = row.time;
      latest_time_ = std::max(latest_time_, row.time);
    }
  }

  void judge() {
    judge_outcomes();
    for (std::size_t i = 0; i < history_.commits.size() && !violations_.any(); ++i) judge_commit(i);
    if (violations_.any()) return;
    ProgramRows stored = history_.rows;
    std::ranges::sort(stored);
    const ProgramRows expected = rows_in(database_);
    violations_.judged(kPromiseRule);
    if (stored != expected)
      violations_.report(
          now_, kPromiseRule,
          fmt::format("after all programs, the cluster has the rows {:.400}; expected {:.400}",
                      rows_missing_from(expected, stored), rows_missing_from(stored, expected)));
  }

 private:
  enum class Inputs : std::uint8_t {
    own,     // SQLite chooses the keys, and the time is later than all others.
    stored,  // The keys and times are those of the rows that were read back.
  };
  // A key or a time that a statement has drawn.
  struct Draw {
    std::size_t statement = 0;
    std::string table;  // It is empty for a time.
    std::int64_t value = 0;
    bool is_below_natural = false;
  };
  struct Trial {
    std::vector<std::string> statements;
    std::vector<Outcome> outcomes;
    std::vector<Draw> draws;  // Only with Inputs::stored.
    std::string objection;    // To a stored key.
  };

  const ProgramRun& run_at(std::size_t commit) const {
    return history_.runs[history_.commits[commit].run];
  }

  bool has_one_leader(std::size_t commit) const {
    return history_.commits[commit].term == run_at(commit).oldest_term;
  }

  void report(std::size_t commit, const std::string& text,
              std::source_location place = std::source_location::current()) {
    violations_.report(
        now_, {kPromiseRule, place},
        fmt::format("program run {}, committed at index {}: {}", history_.commits[commit].run,
                    history_.commits[commit].index.value, text));
  }

  void judge_outcomes() {
    std::vector<std::size_t> counts(history_.runs.size());
    for (const ProgramCommit& commit : history_.commits) ++counts.at(commit.run);
    violations_.judged(kCommitRule, counts.size());
    for (std::size_t run = 0; run < counts.size(); ++run) {
      using enum ProgramRun::End;
      const ProgramRun::End end = history_.runs[run].end;
      if (counts[run] > (end == no_effect ? 0U : 1U) || (end == committed && counts[run] == 0))
        violations_.report(
            now_, kCommitRule,
            fmt::format("program run {} has {} commits in the log, but {}", run, counts[run],
                        end == no_effect ? "it was reported to have had no effect"
                                         : "its client has committed it once"));
    }
  }

  std::int64_t stored_key(const NewKey& key, std::int64_t tag, Trial& trial) const {
    const std::string& table = tables_.at(key.table());
    const auto stored = keys_.find({table, tag});
    if (stored == keys_.end() || !key.is_free(stored->second)) {
      trial.objection = fmt::format("its row of {} with the tag {} was not read back", table, tag);
      return key.natural();
    }
    trial.draws.push_back({.statement = trial.outcomes.size(),
                           .table = table,
                           .value = stored->second,
                           .is_below_natural = stored->second < key.natural()});
    return stored->second;
  }

  // Runs the first `count` statements of a program, and leaves the transaction open.
  Trial execute(PlainSession& session, const ProgramRun& run, Inputs inputs,
                std::size_t count = kAllSteps) const {
    Trial trial;
    CHECK(session.run({.sql = "BEGIN"}).is_ok());
    for (ProgramCursor cursor(*run.program, run.inputs);
         !cursor.is_done() && trial.outcomes.size() < count;) {
      const std::int64_t tag = cursor.tag();
      KeyChoice choice;
      std::int64_t time = latest_time_ + 1;
      if (inputs == Inputs::stored) {
        choice = [this, tag, &trial](const NewKey& key) { return stored_key(key, tag, trial); };
        if (const auto stored = times_.find(tag); stored != times_.end()) {
          time = stored->second;
          trial.draws.push_back({.statement = trial.outcomes.size(), .table = "", .value = time});
        }
      }
      session.set_stamp(WallTime{time}, {});
      session.set_last_rowid(0);
      const Statement statement = cursor.statement();
      Outcome outcome = session.run(statement, choice);
      cursor.advance(outcome);
      trial.statements.push_back(statement.text());
      trial.outcomes.push_back(std::move(outcome));
    }
    return trial;
  }

  // A trial takes the client's branches until a result differs.
  void compare_results(std::size_t commit, const Trial& trial, Inputs inputs) {
    const ProgramRun& run = run_at(commit);
    for (std::size_t i = 0; i < std::min(run.seen.size(), trial.outcomes.size()); ++i) {
      Outcome seen = run.seen[i].outcome;
      Outcome expected = trial.outcomes[i];
      // Only an insert of this very statement has changed the last rowid from 0.
      if (inputs == Inputs::own || expected.rowid.empty() || expected.rowid == "0")
        seen.rowid = expected.rowid = "";
      if (seen.text() == expected.text()) continue;
      return report(commit, fmt::format("{} returned {:.300}; {}, it returns {:.300}",
                                        trial.statements[i], seen.text(),
                                        inputs == Inputs::own ? "alone at its commit"
                                                              : "with the keys that were stored",
                                        expected.text()));
    }
  }

  void judge_commit(std::size_t commit) {
    const ProgramRun& run = run_at(commit);
    violations_.judged(kPromiseRule);
    compare_results(commit, execute(database_, run, Inputs::own), Inputs::own);
    database_.roll_back();
    Trial trial = execute(database_, run, Inputs::stored);
    CHECK(database_.run({.sql = "COMMIT"}).is_ok());
    if (!trial.objection.empty()) report(commit, trial.objection);
    compare_results(commit, trial, Inputs::stored);
    // Keys that are merely higher than SQLite's own leave all rows in the same order.
    if (std::ranges::any_of(trial.draws, &Draw::is_below_natural)) compare_rows(commit);
    for (const Draw& draw : trial.draws)
      if (const auto overtaker = find_overtaker(commit, draw); overtaker && !violations_.any())
        judge_overtaken(commit, trial, draw, *overtaker);
    draws_.push_back(std::move(trial.draws));
    states_.push_back(database_.file());
  }

  void compare_rows(std::size_t commit) {
    scratch_.load(states_[commit], staging_);
    execute(scratch_, run_at(commit), Inputs::own);
    const ProgramRows alone = rows_without_keys_in(scratch_);
    scratch_.roll_back();
    const ProgramRows left = rows_without_keys_in(database_);
    if (left != alone)
      report(commit, fmt::format("it left the rows {:.300}; alone at its commit, it leaves {:.300}",
                                 rows_missing_from(alone, left), rows_missing_from(left, alone)));
  }

  // The first commit before this one with a higher key in the same table, or with a later time.
  std::optional<std::size_t> find_overtaker(std::size_t commit, const Draw& draw) const {
    const bool is_time = draw.table.empty();
    if (is_time ? !has_one_leader(commit) : !draw.is_below_natural) return std::nullopt;
    const auto is_higher = [&draw](const Draw& other) {
      return other.table == draw.table && other.value > draw.value;
    };
    for (std::size_t other = 0; other < commit; ++other) {
      const bool has_same_clock = run_at(other).oldest_term == history_.commits[commit].term;
      if ((!is_time || has_same_clock) && std::ranges::any_of(draws_[other], is_higher))
        return other;
    }
    return std::nullopt;
  }

  // The rows that the first `count` statements remove and add on the state before a commit.
  std::string changes_at(std::size_t state, const ProgramRun& run, std::size_t count) {
    scratch_.load(states_[state], staging_);
    const ProgramRows before = rows_without_keys_in(scratch_);
    execute(scratch_, run, Inputs::stored, count);
    const ProgramRows after = rows_without_keys_in(scratch_);
    scratch_.roll_back();
    return rows_missing_from(after, before) + " to " + rows_missing_from(before, after);
  }

  // The statement ran before its overtaker committed, and before any commit that was sent after its
  // response. Each row has the tag of its last writer, so no older state can match by chance.
  void judge_overtaken(std::size_t commit, const Trial& trial, const Draw& draw,
                       std::size_t overtaker) {
    const ProgramRun& run = run_at(commit);
    const std::string what = fmt::format(
        "{} drew the {} {}, which the commit at index {} has overtaken",
        trial.statements[draw.statement], draw.table.empty() ? "time" : draw.table + " key",
        draw.value, history_.commits[overtaker].index.value);
    violations_.judged(kPromiseRule);
    if (run.is_locking) return report(commit, what + ", although the transaction is locking");
    // The changes of a concurrent transaction whose key was overtaken are not compared with those
    // that it had made when it drew the key, because it may then have seen a commit that was lost.
    // Its results and rows must still be those of its program alone. Times are compared only under
    // one leader.
    if (!has_one_leader(commit) && excluded("final changes across a change of leader")) return;
    std::size_t newest = 0;
    while (newest < overtaker && run_at(newest).commit_sent <= run.seen.at(draw.statement).received)
      ++newest;
    const std::size_t count = draw.statement + 1;
    const std::string committed = changes_at(commit, run, count);
    for (std::size_t state = newest + 1; state-- > 0;)
      if (changes_at(state, run, count) == committed) return;
    report(commit, fmt::format("{}. The transaction had then changed {:.300}, but it committed "
                               "the change {:.300}",
                               what, changes_at(newest, run, count), committed));
  }

  const ProgramHistory& history_;
  Violations& violations_;
  const TimePoint now_;
  std::map<std::uint32_t, std::string> tables_;                        // By root page.
  std::map<std::pair<std::string, std::int64_t>, std::int64_t> keys_;  // By table and tag.
  std::map<std::int64_t, std::int64_t> times_;                         // By tag.
  std::int64_t latest_time_ = 0;
  std::deque<std::string> states_;        // The database before each commit so far.
  std::vector<std::vector<Draw>> draws_;  // Of each commit so far.
  PlainSession database_{true};           // It has the newest state.
  PlainSession scratch_{true};
  PlainSession staging_{false};
};

}  // namespace

void judge_programs(const ProgramHistory& history, Violations& violations, TimePoint now) {
  ProgramOracle(history, violations, now).judge();
}

}  // namespace lockstep::sim::hrana
