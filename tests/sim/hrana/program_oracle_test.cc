// The oracle for concurrent mode, on histories of two runs that the tests write down. Run 0 begins
// first, and commits after run 1.
#include "sim/features/transactions/oracles/program_oracle.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/features/transactions/program_families.h"
#include "sim/machine/disk/disk.h"
#include "sql/database.h"

namespace lockstep::sim::hrana {
namespace THIS_FILE {

class ProgramHistories : public testing::Test {
 protected:
  ProgramHistories() {
    for (const std::string& sql : history.schema) EXPECT_TRUE(stored.run({.sql = sql}).is_ok());
  }

  // Plays a leader that repeats the run with its old key and time, and finds no conflict.
  void commit(const Program& program, std::size_t number, std::int64_t key_and_time) {
    ProgramRun& run = history.runs.at(number);
    run = {.program = &program, .inputs = {.run = number}, .end = ProgramRun::End::committed};
    stored.set_stamp(WallTime{key_and_time}, {});
    for (ProgramCursor cursor(program, run.inputs); !cursor.is_done();) {
      run.seen.push_back({stored.run(cursor.statement(), [key_and_time](const NewKey& key) {
        return key.is_free(key_and_time) ? key_and_time : key.natural();
      })});
      cursor.advance(run.seen.back().outcome);
    }
    history.commits.push_back({.run = number});
  }
  void overtake(const Program& program) {
    commit(program, 1, 2);
    commit(program, 0, 1);
  }
  std::string verdict() {
    history.rows.clear();
    for (const auto& cells : stored.run({.sql = program_rows_query()}).rows)
      history.rows.push_back(program_row_of(cells));
    Violations violations;
    judge_programs(history, violations, {});
    return violations.first().value_or(Violation{}).text;
  }

  SimDisk disk{Rng(1)};
  // Opening it sets SQLite up.
  std::unique_ptr<sql::Database> database = sql::Database::open(disk, {}).value();
  PlainSession stored{true};
  ProgramHistory history{.schema = program_schema(false), .runs = std::vector<ProgramRun>(2)};
  const ProgramStep order{"INSERT INTO pr_orders(total, op) VALUES(0, :op)"};
  const Program with_item{.steps = {order,
                                    {"INSERT INTO pr_items(parent, op) VALUES(:key, :op)"},
                                    {"SELECT op FROM pr_items WHERE parent = :key"}}};
};

TEST_F(ProgramHistories, every_program_succeeds_in_a_serial_history) {
  std::int64_t next_key = 0;
  history.runs.clear();
  for (const ProgramFamily& family : program_families()) {
    for (const Program& program : family) {
      history.runs.emplace_back();
      commit(program, history.runs.size() - 1, next_key += 10);
      for (const ProgramRun::Seen& each : history.runs.back().seen)
        EXPECT_TRUE(each.outcome.is_ok()) << each.outcome.text();
    }
  }
  EXPECT_EQ(verdict(), "");
}

TEST_F(ProgramHistories, lower_keys_are_right_unless_the_transaction_is_locking) {
  overtake(with_item);
  EXPECT_EQ(verdict(), "");
  history.runs[0].is_locking = true;
  EXPECT_TRUE(verdict().contains("the transaction is locking")) << verdict();
}

TEST_F(ProgramHistories, result_that_depends_on_a_lower_key_is_wrong) {
  const Program asks{.steps = {order, {"SELECT op FROM pr_orders ORDER BY id LIMIT 1"}}};
  overtake(asks);
  EXPECT_TRUE(verdict().contains("alone at its commit, it returns")) << verdict();
}

TEST_F(ProgramHistories, row_that_depends_on_a_lower_key_is_wrong) {
  const Program links{
      .steps = {order, {"INSERT INTO pr_items(parent, op) SELECT max(id), :op FROM pr_orders"}}};
  overtake(links);
  EXPECT_TRUE(verdict().contains("alone at its commit, it leaves")) << verdict();
}

TEST_F(ProgramHistories, change_after_a_key_was_drawn_is_wrong) {
  const Program reprices{.steps = {{"UPDATE pr_prices SET op = :op WHERE id = :row"}}};
  overtake(reprices);
  EXPECT_TRUE(verdict().contains("drew the pr_history key 1")) << verdict();
}

TEST_F(ProgramHistories, change_after_a_time_was_drawn_is_wrong) {
  const Program edits{.steps = {{"UPDATE pr_pages SET op = :op WHERE id = :row"}}};
  overtake(edits);
  EXPECT_TRUE(verdict().contains("drew the time 1")) << verdict();
}

TEST_F(ProgramHistories, change_that_follows_the_last_key_may_differ) {
  const Program logs_first{.steps = {order, {"UPDATE pr_stocks SET op = :op WHERE id = :row"}}};
  overtake(logs_first);
  EXPECT_EQ(verdict(), "");
}

TEST_F(ProgramHistories, row_that_no_commit_explains_is_wrong) {
  overtake(with_item);
  ASSERT_TRUE(stored.run({.sql = "UPDATE pr_orders SET total = 5 WHERE id = 1"}).is_ok());
  EXPECT_TRUE(verdict().contains("after all programs")) << verdict();
}

TEST_F(ProgramHistories, commit_of_a_run_without_effect_is_wrong) {
  overtake(with_item);
  history.runs[1].end = ProgramRun::End::no_effect;
  EXPECT_TRUE(verdict().contains("reported to have had no effect")) << verdict();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim::hrana
