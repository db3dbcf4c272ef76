// The executor's contract with the leader: what cancellation, postponement, retirement and a quota
// undo, and which log index an idempotency key names.
#include <gtest/gtest.h>

#include <functional>
#include <optional>

#include "sim/world/instruments/run_instruments.h"
#include "sim/world/swarm.h"
#include "sql/space_errors.h"
#include "tests/sql/support/pipeline.h"
#include "tests/sql/support/support.h"
#include "wire/page_entry.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kLongInsert[] =
    "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 5000) "
    "SELECT 'long'||i FROM n";
// It takes as long, but inserts too few rows to need a commit of its own.
constexpr char kSlowInsert[] =
    "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 10000) "
    "SELECT 'long'||i FROM n WHERE i % 20 = 0";
constexpr char kLargeInsert[] = "INSERT INTO t VALUES(randomblob(400000))";

// What another thread would do while a long statement runs.
std::function<void()> during_write;

void call_during_write() {
  if (during_write) during_write();
}

std::string insert(const std::string& value, const std::string& key = "") {
  return command({"INSERT INTO t VALUES('" + value + "')"}, {.key = key});
}

class Executing : public testing::Test {
 protected:
  Executing() {
    rig.run({"CREATE TABLE t(v UNIQUE)"});
    pipeline.emplace(*rig.database, Term{1});
  }
  ~Executing() override { during_write = nullptr; }

  Executor& executor() { return pipeline->executor(); }
  // Applies the batch and returns its results.
  std::vector<CommandResult> commit(Result<ProposedBatch> batch) {
    if (!batch) {
      ADD_FAILURE() << batch.error().text;
      return {};
    }
    EXPECT_TRUE(apply_all(*rig.database, batch->entries));
    return std::move(batch->results);
  }
  CommandResult write(const std::string& request) {
    return commit(pipeline->propose({request})).at(0);
  }
  // Acts once, in the middle of the request at `position`.
  void in_request(std::size_t position, std::function<void()> action) {
    during_write = [this, position, action = std::move(action), calls = 0]() mutable {
      if (executor().position() == position && ++calls == 5) action();
    };
  }
  std::string rows() { return rig.query({"SELECT count(*) AS c FROM t"}); }

  Rig rig{{.cache_pages = 10, .entry_pages = 50, .yield_in_write = &call_during_write}};
  std::optional<Pipeline> pipeline;
};

TEST_F(Executing, sees_its_own_batches_before_any_reader_does) {
  auto first = pipeline->propose({insert("a")});
  auto second = pipeline->propose({insert("a"), insert("b")});
  EXPECT_EQ(show(second.value().results.at(0)), "!UNIQUE constraint failed: t.v");
  EXPECT_EQ(rows(), "c [] 0");
  commit(std::move(first));
  EXPECT_EQ(rows(), "c [] 1");
  commit(std::move(second));
  EXPECT_EQ(rows(), "c [] 2");
}

TEST_F(Executing, leaves_no_trace_when_it_is_dropped) {
  const std::uint64_t content = rig.content();
  ASSERT_TRUE(pipeline->propose({insert("a", "key"), command({"DROP TABLE t"})}));
  pipeline.emplace(*rig.database, Term{1});
  EXPECT_EQ(rig.content(), content);
  const CommandResult again = write(insert("a", "key"));
  EXPECT_EQ(show(again), "(1,1)");
  EXPECT_EQ(again.first_done, LogIndex{});
}

TEST_F(Executing, an_empty_batch_has_an_entry_too) {
  const ProposedBatch batch = pipeline->propose({}).value();
  EXPECT_EQ(batch.entries.size(), 1U);
  EXPECT_TRUE(apply_all(*rig.database, batch.entries));
}

TEST_F(Executing, cancelling_undoes_the_whole_request_and_stores_no_key) {
  auto earlier = pipeline->propose({insert("earlier", "earlier")});
  const std::string bytes =
      command({"CREATE TABLE u(x)", "INSERT INTO t VALUES(1)", kLongInsert}, {.key = "key"});
  Demand demand;
  const WriteRequest request{.command = bytes, .demand = &demand};
  in_request(0, [&] { demand.end(); });
  const auto cancelled = pipeline->propose_requests({&request, 1});
  ASSERT_FALSE(cancelled);
  EXPECT_EQ(cancelled.error().code, Errc::cancelled);
  commit(std::move(earlier));
  EXPECT_EQ(show(write(command({"SELECT 1"}))), "(1,1)");
  EXPECT_EQ(rows(), "c [] 1");
  EXPECT_EQ(show(write(bytes)), "(1,1); (2,1); (5002,5000)");
  EXPECT_NE(write(insert("earlier", "earlier")).first_done, LogIndex{});
}

TEST_F(Executing, a_request_that_is_cancelled_beforehand_fails_even_if_it_runs_no_statement) {
  const std::string bytes = insert("a", "key");
  write(bytes);
  Demand demand;
  demand.end();
  const WriteRequest request{.command = bytes, .demand = &demand};
  const auto cancelled = pipeline->propose_requests({&request, 1});
  ASSERT_FALSE(cancelled);
  EXPECT_EQ(cancelled.error().code, Errc::cancelled);
  EXPECT_NE(write(bytes).first_done, LogIndex{});
}

TEST_F(Executing, cancelling_a_later_request_spares_those_before_it) {
  const std::vector<std::string> commands{insert("a", "a"), insert("b"), command({kLongInsert}),
                                          insert("c")};
  Demand demand;
  const std::vector<WriteRequest> requests{
      {commands[0]}, {commands[1]}, {commands[2], &demand}, {commands[3]}};
  in_request(2, [&] { demand.end(); });
  const auto results = commit(pipeline->propose_requests(requests));
  ASSERT_EQ(results.size(), 2U);
  EXPECT_EQ(results[0].first_done, LogIndex{});
  EXPECT_EQ(show(results[1]), "(2,1)");
  const auto rest = pipeline->propose_requests(std::span(requests).subspan(2));
  ASSERT_FALSE(rest);
  EXPECT_EQ(rest.error().code, Errc::cancelled);
  EXPECT_EQ(show(write(commands[3])), "(3,1)");
  EXPECT_EQ(rows(), "c [] 3");
}

TEST_F(Executing, postponing_ends_the_batch_before_the_running_request) {
  in_request(1, [&] { executor().postpone(); });
  EXPECT_EQ(commit(pipeline->propose({insert("a"), command({kLongInsert}), insert("b")})).size(),
            1U);
  EXPECT_EQ(rows(), "c [] 1");
  // The first request of a batch is never postponed.
  in_request(0, [&] { executor().postpone(); });
  EXPECT_EQ(show(write(command({kLongInsert}))), "(5001,5000)");
}

TEST_F(Executing, ending_the_batch_lets_the_running_request_finish) {
  in_request(1, [&] { executor().end_batch(); });
  EXPECT_EQ(commit(pipeline->propose({insert("a"), command({kSlowInsert}), insert("b")})).size(),
            2U);
  EXPECT_EQ(rows(), "c [] 501");
  EXPECT_EQ(commit(pipeline->propose({insert("b"), insert("c")})).size(), 2U);
}

TEST_F(Executing, retiring_cancels_the_running_request_and_all_later_ones) {
  in_request(1, [&] { executor().retire(); });
  for (int i = 0; i < 2; ++i) {
    const auto batch = pipeline->propose({insert("a"), command({kLongInsert})});
    ASSERT_FALSE(batch);
    EXPECT_EQ(batch.error().code, Errc::cancelled);
  }
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES('a')"}), "(1,1)");
}

TEST_F(Executing, db_timeout_follows_the_clock_and_fails_statements) {
  TimePoint now{std::chrono::hours(7)};
  during_write = [&] { executor().tell_time(now += seconds(25)); };
  const auto results = commit(pipeline->propose(
      {insert("a"),
       command({"INSERT INTO t VALUES('b')", kSlowInsert, "INSERT INTO t VALUES('c')"},
               {.timeout = seconds(60)}),
       command({kSlowInsert})}));
  ASSERT_EQ(results.size(), 3U);
  EXPECT_EQ(show(results[1]), "(2,1); !execute timeout; !execute timeout");
  EXPECT_EQ(show(results[2]), "(502,500)");
}

TEST_F(Executing, stops_reading_once_an_entry_of_a_later_term_is_applied) {
  LocalWriter successor(*rig.database, Term{2});
  ASSERT_TRUE(successor.write(insert("a")));
  const auto stale = pipeline->propose({insert("b")});
  ASSERT_FALSE(stale);
  EXPECT_EQ(stale.error().code, Errc::not_leader);
  EXPECT_TRUE(successor.write(insert("b")));
}

TEST_F(Executing, a_request_beyond_the_quota_fails_alone) {
  for (const wire::Room room : {wire::Room{.pages_max = 40}, wire::Room{.writes_max = 40}}) {
    std::vector<std::string> commands{command({"DELETE FROM t"}), insert("a"),
                                      command({kLargeInsert}), insert("b")};
    std::vector<std::string> shown;
    while (!commands.empty() && !HasFailure()) {
      for (const CommandResult& result : commit(pipeline->propose(commands, room))) {
        shown.push_back(show(result));
        commands.erase(commands.begin());
      }
    }
    EXPECT_EQ(shown.at(2),
              "!" + (room.pages_max != 0 ? database_cannot_grow() : write_exceeds_free_space(40)));
    EXPECT_EQ(rows(), "c [] 2");
  }
  EXPECT_EQ(show(write(command({kLargeInsert}))), "(3,1)");
}

TEST_F(Executing, only_an_entry_with_a_new_key_needs_its_index) {
  const auto needs_index = [&](const std::string& bytes) {
    const WriteRequest request{.command = bytes};
    EXPECT_TRUE(executor().execute({&request, 1}, LogIndex{9}, {}));
    return executor().seal(LogIndex{9}).value().needs_index;
  };
  EXPECT_FALSE(needs_index(insert("a")));
  EXPECT_TRUE(needs_index(insert("b", "key")));
  EXPECT_FALSE(needs_index(insert("b", "key")));
}

TEST_F(Executing, a_key_in_a_run_names_the_commit_entry) {
  const std::string bytes = command({kLargeInsert}, {.key = "key"});
  const ProposedBatch batch = pipeline->propose({insert("a", "small"), bytes}).value();
  ASSERT_GT(batch.entries.size(), 2U);
  commit(batch);
  EXPECT_EQ(write(bytes).first_done, batch.entries.back().index);
  EXPECT_EQ(write(insert("a", "small")).first_done, batch.entries.back().index);
}

TEST_F(Executing, keys_move_each_time_another_entry_takes_their_index) {
  const std::vector<std::string> commands{insert("a", "a"), insert("b", "b")};
  const std::vector<WriteRequest> requests{{commands[0]}, {commands[1]}};
  ASSERT_TRUE(executor().execute(requests, pipeline->next(), {}));
  std::vector<raft::Entry> entries;
  for (int i = 0; i < 3; ++i) {
    SealedEntry sealed = executor().seal(pipeline->next()).value();
    ASSERT_TRUE(sealed.commits && sealed.needs_index);
    entries.push_back(pipeline->append(""));
    wire::clear_commit_flag(sealed.payload);
    entries.push_back(pipeline->append(std::move(sealed.payload)));
  }
  ASSERT_TRUE(apply_all(*rig.database, entries));
  EXPECT_EQ(rows(), "c [] 0");
  SealedEntry last = executor().seal(pipeline->next()).value();
  EXPECT_LT(last.payload.size(), 200U);
  const raft::Entry committing = pipeline->append(std::move(last.payload));
  ASSERT_TRUE(rig.database->apply({&committing, 1}));
  EXPECT_EQ(rows(), "c [] 2");
  EXPECT_EQ(write(commands[0]).first_done, committing.index);
  pipeline.emplace(*rig.database, Term{1});
  EXPECT_EQ(write(commands[1]).first_done, committing.index);
  EXPECT_EQ(show(write(command({"SELECT 1"}))), "(2,1)");
}

TEST_F(Executing, one_entry_moves_all_keys_however_few_pages_an_entry_may_read) {
  sim::Swarm swarm;
  swarm.tunables["entry_pages_read"] = 1;
  sim::RunInstruments instruments(swarm);
  std::vector<std::string> commands(40);
  std::vector<WriteRequest> requests(commands.size());
  for (std::size_t i = 0; i < commands.size(); ++i)
    requests[i].command = commands[i] = insert("a", std::string(200, 'k') + std::to_string(i));
  LogIndex at = pipeline->next();
  ASSERT_TRUE(executor().execute(requests, at, {}));
  for (; !executor().seal(at).value().commits; at = at.next()) ASSERT_LT(at, pipeline->next() + 50);
  EXPECT_GT(at, pipeline->next() + 2);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
