// Three replicas follow one log through pipelined batches, runs, changes of leader that drop
// entries in flight, restarts, checkpoints and pinned readers. They must stay equal byte for byte,
// hold the rows that plain SQLite holds, and never receive a row that was rolled back.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>

#include "sql/engine/reader.h"
#include "tests/sql/support/pipeline.h"
#include "tests/sql/support/plain_sqlite.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// Only rows that are rolled back contain this.
constexpr char kRejected[] = "REJECTED";

constexpr std::array kSchema{
    "CREATE TABLE t(id INTEGER PRIMARY KEY, k UNIQUE, v)",
    "CREATE TABLE w(k PRIMARY KEY, v NOT NULL) WITHOUT ROWID",
    "CREATE TABLE gone(id INTEGER PRIMARY KEY AUTOINCREMENT, k)",
    "CREATE TRIGGER t_gone AFTER DELETE ON t BEGIN INSERT INTO gone(k) VALUES(old.k); END",
    "INSERT INTO t VALUES(0,-1,'')"};

constexpr char kAllRows[] =
    "SELECT coalesce(group_concat(r,'|'),'') AS r FROM (SELECT id||','||k||','||v AS r FROM t "
    "UNION ALL SELECT k||','||v FROM w UNION ALL SELECT id||','||k FROM gone "
    "UNION ALL SELECT sql FROM sqlite_schema WHERE sql NOT NULL AND name NOT LIKE 'sqlite_%' "
    "ORDER BY 1)";

struct Request {
  std::vector<std::string> texts;
  bool transaction = false;
};

class Workload {
 public:
  explicit Workload(Rng rng) : rng_(rng) {}

  Request next() {
    switch (rng_.below(12)) {
      case 0:
        return {.texts = {change(), rejected_rows(), "INSERT INTO w VALUES(1,NULL)"},
                .transaction = true};
      case 1:
        return {.texts = {"BEGIN", change(), "SAVEPOINT s", change(), rejected_rows(),
                          "ROLLBACK TO s", change(), "COMMIT"}};
      case 2:
        return {.texts = {"BEGIN", change(), rejected_rows(), "ROLLBACK"}};
      case 3:
        return {.texts = {change(), failing_insert(), change()}};
      case 4:
        return {.texts = {"BEGIN", change(), failing_insert(), change(), "COMMIT"}};
      case 5:
        return {.texts = {maintenance()}};
      default:
        return {.texts = {change()}, .transaction = rng_.chance(1, 4)};
    }
  }

 private:
  std::string number(std::uint64_t below) { return std::to_string(rng_.below(below)); }
  std::string text_of(const std::string& word) {
    const std::string repeats = number(rng_.chance(1, 4) ? 1200 : 60);
    return "replace(hex(zeroblob(" + repeats + ")),'00','" + word + "')";
  }
  std::string value() { return text_of("v" + number(1'000'000)); }
  std::string rows(const std::string& key, const std::string& value) {
    return " WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 1+" + number(25) +
           ") SELECT " + key + "," + value + " FROM n";
  }
  std::string rejected_rows() { return "INSERT INTO t(k,v)" + rows("'r'||i", text_of(kRejected)); }
  std::string failing_insert() {
    const std::string how = rng_.chance(1, 3) ? "OR ROLLBACK " : "";
    return "INSERT " + how + "INTO t(k,v)" + rows("'r'||i", text_of(kRejected)) +
           " UNION ALL SELECT -1,0";
  }
  std::string change() {
    const std::string key = number(150);
    switch (rng_.below(8)) {
      case 0:
        return "INSERT INTO t(k,v) VALUES(" + key + "," + value() + ")";
      case 1:
      case 2:
        return "INSERT OR IGNORE INTO t(k,v)" + rows("i+" + key, value());
      case 3:
        return "UPDATE t SET v=" + value() + " WHERE k%9=" + key + "%9";
      case 4:
        return "DELETE FROM t WHERE id>0 AND k%3=" + key + "%3";
      case 5:
        return "REPLACE INTO w" + rows("i*7+" + key, value());
      case 6:
        return "DELETE FROM w WHERE k>" + key;
      default:
        return "INSERT INTO f(rowid,x) SELECT id,substr(v,1,40) FROM t WHERE k=" + key;
    }
  }
  std::string maintenance() {
    constexpr std::array kStatements{"VACUUM",
                                     "DELETE FROM t WHERE id>0; DELETE FROM w; VACUUM",
                                     "ANALYZE",
                                     "CREATE INDEX IF NOT EXISTS w_v ON w(v)",
                                     "DROP INDEX IF EXISTS w_v",
                                     "CREATE VIRTUAL TABLE IF NOT EXISTS f USING fts5(x)",
                                     "DROP TABLE IF EXISTS f"};
    return kStatements.at(rng_.below(kStatements.size()));
  }

  Rng rng_;
};

// For each statement, whether it failed.
std::vector<bool> run_plainly(PlainSqlite& plain, const Request& request) {
  std::vector<bool> failures;
  if (request.transaction) plain.exec("BEGIN");
  for (const std::string& text : request.texts) {
    failures.push_back(!plain.exec(text).empty());
    if (request.transaction && failures.back()) break;
  }
  if (plain.in_transaction()) plain.exec(failures.back() ? "ROLLBACK" : "COMMIT");
  return failures;
}

struct Coverage {
  int runs = 0;
  int cut_runs = 0;
  int dropped_entries = 0;
  int batches_ahead = 0;
  int shrinks = 0;
};

class Cluster {
 public:
  Cluster(std::uint64_t seed, Coverage& coverage)
      : rng_(seed), workload_(rng_.derive("workload")), coverage_(coverage) {
    for (std::uint64_t i = 0; i < 3; ++i)
      replicas_.emplace_back(DatabaseOptions{.seed = rng_.next(),
                                             .cache_pages = i == 0 ? 2000 : 10,
                                             .overlay_pages = rng_.between(2, 40),
                                             .entry_bytes = rng_.between(5'000, 200'000),
                                             .entry_pages = rng_.between(3, 60),
                                             .restart_patience = Duration::zero()},
                             i);
    elect();
    propose({{.texts = {kSchema.begin(), kSchema.end()}}});
    commit(in_flight_.size());
  }

  void step() {
    const std::uint64_t choice = rng_.below(20);
    const std::size_t replica = rng_.below(replicas_.size());
    if (choice < 7) return propose_some();
    if (choice < 10) return commit(rng_.below(in_flight_.size() + 1));
    if (choice < 15) return apply(replicas_[replica], rng_.between(1, 12));
    if (choice == 15) return change_leader();
    if (choice == 16) return move_reader(replicas_[replica]);
    if (choice == 17 && replica != leader_) return restart(replicas_[replica]);
    const Checkpoint mode = choice == 18 ? Checkpoint::restart_wal : Checkpoint::beside_writer;
    ASSERT_TRUE(replicas_[replica].database->checkpoint(mode));
  }

  void finish() {
    commit(in_flight_.size());
    for (Rig& rig : replicas_) {
      apply(rig, log_.size());
      rig.reader = rig.database->new_reader().value();
      ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
      ASSERT_EQ(rig.database->durable().wal_frames, 0U);
      EXPECT_EQ(rig.database->counted_hash(), rig.database->status().hash);
      EXPECT_EQ(rig.query({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
      EXPECT_TRUE(rig.disk.contents(kMainName) == replicas_[0].disk.contents(kMainName));
    }
    EXPECT_EQ(replicas_[0].disk.contents(kMainName)->find(kRejected), std::string::npos);
  }

 private:
  struct InFlight {
    raft::Entry entry;
    // Of the batch that this entry commits.
    std::vector<Request> requests = {};
    std::vector<CommandResult> results = {};
  };

  void propose_some() {
    std::vector<Request> requests(rng_.between(1, 6));
    for (Request& request : requests) request = workload_.next();
    propose(std::move(requests));
  }

  void propose(std::vector<Request> requests) {
    std::vector<std::string> commands;
    for (const Request& request : requests)
      commands.push_back(command({request.texts.begin(), request.texts.end()},
                                 {.transaction = request.transaction}));
    coverage_.batches_ahead += in_flight_.empty() ? 0 : 1;
    auto batch = pipeline_->propose(commands);
    ASSERT_TRUE(batch) << batch.error().text;
    coverage_.runs += batch->entries.size() > 1 ? 1 : 0;
    for (const raft::Entry& each : batch->entries) {
      ASSERT_EQ(each.payload.view().find(kRejected), std::string::npos) << requests[0].texts[0];
      in_flight_.push_back({.entry = each});
    }
    requests.resize(batch->results.size());
    in_flight_.back().requests = std::move(requests);
    in_flight_.back().results = std::move(batch->results);
  }

  void commit(std::size_t entries) {
    for (; entries > 0; --entries, in_flight_.pop_front()) {
      const InFlight& next = in_flight_.front();
      log_.push_back(next.entry);
      is_in_run_ = next.requests.empty();
      for (std::size_t i = 0; i < next.requests.size(); ++i) {
        std::vector<bool> failures;
        for (const StatementResult& one : next.results[i].statements)
          failures.push_back(failed(one));
        ASSERT_EQ(failures, run_plainly(plain_, next.requests[i])) << show(next.results[i]);
      }
      if (!is_in_run_) rows_[log_.size()] = hash64("r [] '" + plain_.value_of(kAllRows) + "'");
    }
  }

  void apply(Rig& rig, std::size_t most) {
    const DatabaseStatus before = rig.database->status();
    const auto behind = std::span(log_).subspan(before.applied.value);
    const Status applied = apply_all(*rig.database, behind.first(std::min(most, behind.size())));
    ASSERT_TRUE(applied) << applied.error().text;
    const DatabaseStatus status = rig.database->status();
    coverage_.shrinks += status.pages < before.pages ? 1 : 0;
    ASSERT_EQ(hashes_.try_emplace(status.applied.value, status.hash).first->second, status.hash);
    // Readers see the last committed transaction, also in the middle of a run.
    const auto later = rows_.upper_bound(status.applied.value);
    if (later == rows_.begin() || connection_of(rig).in_transaction()) return;
    ASSERT_EQ(hash64(rig.query({kAllRows})), std::prev(later)->second) << status.applied.value;
  }

  void change_leader() {
    commit(rng_.below(in_flight_.size() + 1));
    coverage_.dropped_entries += static_cast<int>(in_flight_.size());
    coverage_.cut_runs += std::exchange(is_in_run_, false) ? 1 : 0;
    in_flight_.clear();
    elect();
  }

  void elect() {
    pipeline_.reset();
    leader_ = rng_.below(replicas_.size());
    term_ = Term{term_.value + 1};
    log_.push_back(entry(log_.size() + 1, ""));
    log_.back().term = term_;
    apply(replicas_[leader_], log_.size());
    pipeline_.emplace(*replicas_[leader_].database, term_);
  }

  void restart(Rig& rig) {
    if (rng_.chance(1, 2)) {
      ASSERT_TRUE(rig.database->durable_point());
    }
    rig.close();
    rig.disk.lose_power(sim::Loss::torn_512);
    rig.options.seed = rng_.next();
    rig.reopen();
  }

  static Connection& connection_of(Rig& rig) {
    return static_cast<ConnectionReader&>(*rig.reader).connection();
  }

  // A pinned reader makes checkpoints partial, and must keep its snapshot through them.
  void move_reader(Rig& rig) {
    Connection& connection = connection_of(rig);
    if (connection.in_transaction()) {
      sqlite3_db_release_memory(connection.handle());
      EXPECT_EQ(hash64(connection.value_of(kAllRows).value()), pinned_.at(&rig));
      ASSERT_TRUE(connection.run(HostSql::rollback));
    } else if (rig.database->status().pages > 1) {
      ASSERT_TRUE(connection.run(HostSql::begin_read));
      pinned_[&rig] = hash64(connection.value_of(kAllRows).value());
    }
  }

  Rng rng_;
  Workload workload_;
  Coverage& coverage_;
  PlainSqlite plain_;
  std::deque<Rig> replicas_;
  std::size_t leader_ = 0;
  Term term_;
  std::optional<Pipeline> pipeline_;
  std::deque<InFlight> in_flight_;
  std::vector<raft::Entry> log_;
  bool is_in_run_ = false;                         // The log ends in an unfinished run.
  std::map<std::uint64_t, std::uint64_t> rows_;    // Plain SQLite's, by commit index.
  std::map<std::uint64_t, std::uint64_t> hashes_;  // By applied index.
  std::map<const Rig*, std::uint64_t> pinned_;
};

class Replicas : public testing::TestWithParam<std::uint64_t> {};

TEST_P(Replicas, stay_equal_in_bytes_and_equal_to_plain_sqlite_in_rows) {
  constexpr std::uint64_t kSeedsPerTest = 4;
  Coverage coverage;
  for (std::uint64_t i = 0; i < kSeedsPerTest && !HasFailure(); ++i) {
    const std::uint64_t seed = GetParam() * kSeedsPerTest + i;
    SCOPED_TRACE(seed);
    Cluster cluster(seed, coverage);
    for (int step = 0; step < 250 && !HasFailure(); ++step) cluster.step();
    if (!HasFailure()) cluster.finish();
  }
  EXPECT_GT(coverage.runs, 0);
  EXPECT_GT(coverage.cut_runs, 0);
  EXPECT_GT(coverage.dropped_entries, 0);
  EXPECT_GT(coverage.batches_ahead, 0);
  EXPECT_GT(coverage.shrinks, 0);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Replicas, testing::Range<std::uint64_t>(0, 6));

}  // namespace THIS_FILE
}  // namespace lockstep::sql
