// Generated rowids and conflicts, on states of plain SQLite that the tests build.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "sim/features/transactions/oracles/conflicts.h"
#include "sim/features/transactions/oracles/stored_keys.h"
#include "sim/features/transactions/oracles/stream_replay.h"
#include "sim/machine/disk/disk.h"
#include "sql/database.h"

namespace lockstep::sim::hrana {
namespace THIS_FILE {

constexpr char kBook[] = "INSERT INTO hr_bookings(op) VALUES(7000000001)";

Event booked(std::int64_t rowid) {
  return {
      .statement = {.role = Role::write, .sql = kBook},
      .outcome = {.status = Outcome::Status::ok, .affected = "1", .rowid = std::to_string(rowid)}};
}

Transaction open_with(Event event) {
  return {.events = {{.statement = {.role = Role::begin, .sql = "BEGIN"}, .outcome = {}},
                     std::move(event)},
          .end = Transaction::End::aborted};
}

class HranaReplay : public testing::Test {
 protected:
  HranaReplay() { commit("CREATE TABLE hr_bookings(id INTEGER PRIMARY KEY AUTOINCREMENT, op)"); }

  // These two add a state, and return the objection to its rowids and its results.
  std::string commit(const std::string& sql, sql::GeneratedKeys keys = {}) {
    replay.begin_entry();
    replay.run_unseen({{.sql = sql}, {}, {}, std::move(keys)});
    EXPECT_TRUE(replay.end_entry());
    return replay.take_key_objection();
  }
  std::string commit_booking(std::int64_t rowid, bool was_any_suspended) {
    Transaction transaction{.events = {booked(rowid)}, .end = Transaction::End::committed};
    transaction.ended.concurrent_steps = 1;
    transaction.ended.suspended_steps = was_any_suspended ? 1 : 0;
    const Stamped stamped{{.sql = kBook}, {}, {}, {{.rowid = rowid}}};
    replay.begin_entry();
    const std::string differs = replay.run(transaction, {&stamped, 1});
    EXPECT_TRUE(replay.end_entry());
    return replay.take_key_objection() + differs;
  }
  Conflict conflict_of(const Transaction& transaction) {
    return find_conflict(states, replay.session(), transaction, 1, states.newest());
  }

  SimDisk disk{Rng(1)};
  // Opening it sets SQLite up.
  std::unique_ptr<sql::Database> database = sql::Database::open(disk, {}).value();
  States states;
  StreamReplay replay{states, false};
};

TEST_F(HranaReplay, keys_have_gaps_only_after_a_suspension) {
  EXPECT_EQ(commit_booking(1, false), "");
  EXPECT_EQ(commit_booking(5, true), "");
  EXPECT_EQ(commit_booking(3, true), "");
  EXPECT_NE(commit_booking(9, false), "");
}

TEST_F(HranaReplay, reported_key_must_be_the_stored_one) {
  commit(kBook, {{.rowid = 1}});
  EXPECT_FALSE(replay.has_used_reported_key());
  commit(kBook, {{.rowid = 4}});
  EXPECT_TRUE(replay.has_used_reported_key());
  const std::string stored = states.files.back();
  EXPECT_EQ(difference_in_keys(stored, stored), "");
  commit("UPDATE hr_bookings SET id = 5 WHERE id = 4");
  EXPECT_TRUE(difference_in_keys(stored, states.files.back()).contains("rowids of hr_bookings"));
}

TEST_F(HranaReplay, key_of_another_row_is_wrong) {
  EXPECT_EQ(commit(kBook, {{.rowid = 4}}), "");
  EXPECT_TRUE(commit(kBook, {{.rowid = 4}}).contains("which another row has"));
}

TEST_F(HranaReplay, autoincrement_key_of_a_deleted_row_is_wrong) {
  EXPECT_EQ(commit(kBook, {{.rowid = 4}}), "");
  EXPECT_EQ(commit("DELETE FROM hr_bookings"), "");
  EXPECT_TRUE(commit(kBook, {{.rowid = 4}}).contains("AUTOINCREMENT"));
}

TEST_F(HranaReplay, conflict_needs_an_outcome_that_differs) {
  const Transaction counts =
      open_with({.statement = {.sql = "SELECT count(*) FROM hr_bookings"}, .outcome = {}});
  commit("CREATE TABLE hr_other(x)");
  EXPECT_EQ(conflict_of(counts), Conflict::needless);
  commit(kBook, {{.rowid = 2}});
  EXPECT_EQ(conflict_of(counts), Conflict::real);
  EXPECT_EQ(conflict_of(open_with(booked(1))), Conflict::needless);
}

TEST_F(HranaReplay, taken_key_may_be_a_conflict_only_after_a_change_of_leader) {
  Transaction books = open_with(booked(1));
  commit(kBook, {{.rowid = 1}});
  EXPECT_EQ(conflict_of(books), Conflict::needless);
  books.ended.newest_term = Term{2};
  EXPECT_EQ(conflict_of(books), Conflict::unknown);
}

TEST_F(HranaReplay, overtaken_key_is_a_conflict_only_for_a_scan_of_its_table) {
  Transaction books = open_with(booked(1));
  books.conflicting = {{.sql = "SELECT max(id) FROM hr_bookings"}};
  commit("CREATE TABLE hr_other(x)");
  EXPECT_EQ(conflict_of(books), Conflict::needless);
  commit(kBook, {{.rowid = 2}});
  EXPECT_EQ(conflict_of(books), Conflict::real);
  books.conflicting = {{.sql = "SELECT op FROM hr_bookings WHERE id = 1"},
                       {.sql = "SELECT * FROM hr_other"}};
  EXPECT_EQ(conflict_of(books), Conflict::needless);
}

TEST_F(HranaReplay, changed_old_value_is_a_conflict_only_before_a_key) {
  commit("CREATE TABLE hr_other AS SELECT 1 AS x");
  const Event update{.statement = {.role = Role::write, .sql = "UPDATE hr_other SET x = 0"},
                     .outcome = {}};
  Transaction updates_first = open_with(update);
  updates_first.events.push_back(booked(1));
  Transaction books_first = open_with(booked(1));
  books_first.events.push_back(update);
  commit("UPDATE hr_other SET x = 2");
  EXPECT_EQ(find_conflict(states, replay.session(), updates_first, 2, 3), Conflict::real);
  EXPECT_EQ(find_conflict(states, replay.session(), books_first, 2, 3), Conflict::needless);
}

TEST_F(HranaReplay, locking_transaction_conflicts_if_sqlite_would_choose_another_key) {
  Transaction books = open_with(booked(1));
  books.ended.locking_steps = 1;
  commit("CREATE TABLE hr_other(x)");
  EXPECT_EQ(conflict_of(books), Conflict::needless);
  commit(kBook);
  EXPECT_EQ(conflict_of(books), Conflict::real);
}

Transaction locking_with(const std::string& sql) {
  Transaction transaction = open_with(
      {.statement = {.role = Role::write, .sql = sql}, .outcome = {}, .is_on_writer = true});
  transaction.ended.locking_steps = 1;
  return transaction;
}

TEST_F(HranaReplay, time_is_a_conflict_only_if_it_was_returned_and_the_log_has_grown) {
  const std::string insert = "INSERT INTO hr_bookings(op) VALUES(datetime('now'))";
  Transaction stores = locking_with(insert);
  Transaction returns = locking_with(insert + " RETURNING op");
  EXPECT_EQ(conflict_of(returns), Conflict::needless);
  stores.ended.appends = returns.ended.appends = 1;
  EXPECT_EQ(conflict_of(returns), Conflict::real);
  EXPECT_EQ(conflict_of(stores), Conflict::needless);
}

TEST_F(HranaReplay, reserved_keys_excuse_only_a_transaction_that_generates_a_key_meanwhile) {
  Transaction books = locking_with(kBook);
  books.began.concurrent_steps = books.ended.concurrent_steps = 1;
  EXPECT_EQ(conflict_of(books), Conflict::needless);
  Transaction updates = locking_with("UPDATE hr_bookings SET op = 1");
  books.ended.reserving_steps = updates.ended.reserving_steps = 1;
  EXPECT_EQ(conflict_of(books), Conflict::unknown);
  EXPECT_EQ(conflict_of(updates), Conflict::needless);
}

TEST_F(HranaReplay, lookup_in_a_unique_index_is_a_conflict_only_if_it_finds_a_higher_key) {
  commit("CREATE UNIQUE INDEX hr_by_op ON hr_bookings(op)");
  commit("INSERT INTO hr_bookings VALUES(2, 50)");
  Transaction books = open_with(booked(1));
  books.conflicting = {{.sql = "SELECT id FROM hr_bookings WHERE op = 50"}};
  EXPECT_EQ(conflict_of(books), Conflict::real);
  books.conflicting = {{.sql = "SELECT id FROM hr_bookings WHERE op = 60"}};
  EXPECT_EQ(conflict_of(books), Conflict::needless);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim::hrana
