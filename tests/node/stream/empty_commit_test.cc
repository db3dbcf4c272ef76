// A COMMIT that has changed nothing, and gets no entry (docs/reference/transaction-rules.md).
#include "tests/node/stream/hrana_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

class EmptyCommit : public HranaScenario {
 protected:
  static constexpr const char* kPoll = "SELECT count(*) FROM big";

  static Connection worker(std::size_t machine) {
    return {.machine = machine, .options = "empty-commit"};
  }
  // Returns the statement's result.
  std::string begin_with(Connection& connection, const std::string& statement = kPoll) {
    EXPECT_EQ(sql(connection, "BEGIN IMMEDIATE"), "ok");
    return sql(connection, statement);
  }
  Extras new_key() { return {.key = "key " + std::to_string(++keys_)}; }
  Response commit(Connection& connection) {
    return pipeline(connection, {execute("COMMIT")}, new_key());
  }
  // Sends the requests twice with one key and baton, as after a lost response.
  void expect_stored_key(Connection connection, const Requests& requests) {
    Connection retrying = connection;
    const Extras extras = new_key();
    const std::string results = pipeline(connection, requests, extras).results;
    EXPECT_TRUE(results.ends_with("ok")) << results;
    const Response again = pipeline(retrying, requests, extras);
    EXPECT_EQ(again.results, results);
    EXPECT_EQ(again.header("X-Lockstep-Replayed"), "true");
    EXPECT_EQ(status_of(leader_).empty_commits, 0U);
  }
  void expect_stored_key_after(Connection connection, const std::string& statement) {
    begin_with(connection, statement);
    expect_stored_key(connection, {execute("COMMIT")});
  }

  int keys_ = 0;
};

TEST_F(EmptyCommit, two_hundred_polls_append_no_entry_on_the_leader_or_through_a_follower) {
  begin_cluster();
  const LogIndex before = core(leader_).last_index();
  for (Connection connection : {worker(leader_), worker(a_)}) {
    for (int i = 0; i < 200; ++i) {
      ASSERT_EQ(begin_with(connection), "0");
      ASSERT_EQ(sql(connection, "DELETE FROM t WHERE k=9"), "ok");
      ASSERT_EQ(commit(connection).results, "ok");
    }
  }
  EXPECT_EQ(core(leader_).last_index(), before);
  EXPECT_TRUE(has_metric(leader_, "lockstep_transaction_empty_commits_total 400"));
}

TEST_F(EmptyCommit, the_retry_after_a_lost_response_succeeds_on_any_node_without_an_entry) {
  begin_cluster();
  const Requests requests{execute("COMMIT"), R"({"type":"get_autocommit"})"};
  const auto results_in = [](const Response& response) {
    return response.http.body.substr(response.http.body.find(R"("results")"));
  };
  for (const std::size_t owner : {leader_, a_}) {
    Connection connection{.machine = owner, .options = "empty-commit, resume, writer, c-api"};
    ASSERT_EQ(sql(connection, "PRAGMA recursive_triggers=ON"), "ok");
    ASSERT_EQ(sql(connection, kSmall), "ok");
    begin_with(connection);
    const Connection before = connection;
    const Extras extras = new_key();
    const Response first = pipeline(connection, requests, extras);
    ASSERT_EQ(first.results, "ok | ok");
    ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
    const LogIndex end = core(leader_).last_index();
    for (const std::size_t machine : {leader_, a_, b_}) {
      Connection retrying = before;
      retrying.machine = machine;
      const Response again = pipeline(retrying, requests, extras);
      ASSERT_EQ(again.results, first.results);
      EXPECT_EQ(results_in(again), results_in(first));
      EXPECT_EQ(again.header("X-Lockstep-Replayed"), "true");
      EXPECT_EQ(sql(retrying, "PRAGMA recursive_triggers"), "1");
      EXPECT_EQ(sql(retrying, "SELECT total_changes()"), "1");
    }
    EXPECT_EQ(core(leader_).last_index(), end);
  }
}

TEST_F(EmptyCommit, a_retry_does_not_stop_the_first_attempt_while_that_is_running) {
  begin_cluster();
  for (const std::size_t owner : {leader_, a_}) {
    world->machine(leader_).hold_applier(true);
    send(leader_, kSmall);
    Connection connection = worker(owner);
    begin_with(connection);
    Connection retrying = connection;
    retrying.machine = b_;
    const Extras extras = new_key();
    const Asked committing = post(connection, {execute("COMMIT")}, extras);
    let_arrive();
    EXPECT_EQ(pipeline(retrying, {execute("COMMIT")}, extras).results, "500 OUTCOME_UNKNOWN");
    world->machine(leader_).hold_applier(false);
    EXPECT_EQ(await(connection, committing).results, "ok");
    EXPECT_EQ(pipeline(retrying, {execute("COMMIT")}, extras).results, "ok");
  }
}

TEST_F(EmptyCommit, the_retry_of_a_commit_that_is_stuck_asks_the_leader) {
  begin_cluster();
  world->machine(leader_).hold_applier(true);
  send(leader_, kSmall);
  Connection connection = worker(a_);
  begin_with(connection);
  const Extras extras = new_key();
  post(connection, {execute("COMMIT")}, extras);
  world->run_for(milliseconds(2'100));
  const Asked retry = post(connection, {execute("COMMIT")}, extras);
  let_arrive();
  world->machine(leader_).hold_applier(false);
  EXPECT_EQ(await(connection, retry).results, "400 STREAM_EXPIRED");
}

TEST_F(EmptyCommit, only_the_same_request_with_the_same_key_is_told_of_the_success) {
  begin_cluster();
  Connection connection = worker(a_);
  begin_with(connection);
  const Connection before = connection;
  ASSERT_EQ(pipeline(connection, {execute("COMMIT")}, {.key = "k"}).results, "ok");
  const auto send_again = [&](const Requests& requests, const std::string& key) {
    Connection retrying = before;
    return pipeline(retrying, requests, {.key = key}).results;
  };
  EXPECT_EQ(send_again({execute("COMMIT")}, ""), "400 BATON_REUSED");
  EXPECT_EQ(send_again({execute("COMMIT")}, "other"), "400 STREAM_EXPIRED");
  EXPECT_EQ(send_again({execute(kSmall), execute("COMMIT")}, "k"), "400 STREAM_EXPIRED");
  EXPECT_EQ(send_again({execute("COMMIT")}, "k"), "ok");
}

TEST_F(EmptyCommit, the_retry_finds_no_key_once_the_node_has_died) {
  begin_cluster();
  Connection connection = worker(a_);
  begin_with(connection);
  Connection retrying = connection;
  retrying.machine = b_;
  const Extras extras = new_key();
  ASSERT_EQ(pipeline(connection, {execute("COMMIT")}, extras).results, "ok");
  world->crash(a_, {}, std::nullopt);
  EXPECT_EQ(pipeline(retrying, {execute("COMMIT")}, extras).results, "400 STREAM_EXPIRED");
}

TEST_F(EmptyCommit, a_commit_of_ddl_that_has_not_run_is_not_taken_for_an_empty_one) {
  begin_cluster();
  Connection connection = worker(a_);
  ASSERT_EQ(begin_with(connection, "CREATE TABLE later(x)"), "ok");
  Connection retrying = connection;
  retrying.machine = b_;
  // The baton is spent, but not by the COMMIT.
  ASSERT_EQ(sql(connection, "ROLLBACK"), "ok");
  EXPECT_EQ(commit(retrying).results, "400 STREAM_EXPIRED");
  EXPECT_EQ(query("SELECT count(*) FROM sqlite_schema WHERE name='later'"), "0");
}

TEST_F(EmptyCommit, a_commit_that_has_failed_is_not_remembered_as_a_success) {
  begin_cluster();
  Connection connection = worker(a_);
  ASSERT_EQ(begin_with(connection, "CREATE TABLE later(x)"), "ok");
  world->machine(leader_).as_step(
      [&](node::Node& node) { EXPECT_TRUE(node.cancel_write(node.writes().at(0).id)); });
  Connection retrying = connection;
  const Extras extras = new_key();
  ASSERT_TRUE(
      pipeline(connection, {execute("COMMIT")}, extras).results.ends_with("TRANSACTION_ABORTED"));
  EXPECT_EQ(pipeline(retrying, {execute("COMMIT")}, extras).results, "400 STREAM_EXPIRED");
}

TEST_F(EmptyCommit, a_retry_closes_a_stream_whose_next_baton_is_lost) {
  begin_cluster();
  Connection connection = worker(a_);
  pipeline(connection, {R"({"type":"store_sql","sql_id":1,"sql":"SELECT 1"})"});
  begin_with(connection);
  Connection retrying = connection;
  retrying.options += ", resume";
  const Extras extras = new_key();
  ASSERT_EQ(pipeline(connection, {execute("COMMIT")}, extras).results, "ok");
  ASSERT_EQ(status_of(a_).open, 1U);
  const Response again = pipeline(retrying, {execute("COMMIT")}, extras);
  EXPECT_EQ(again.results, "ok");
  EXPECT_EQ(again.baton, "");
  EXPECT_EQ(status_of(a_).open, 0U);
}

TEST_F(EmptyCommit, a_key_that_is_taken_is_still_found) {
  begin_cluster();
  Connection other = worker(b_);
  ASSERT_EQ(pipeline(other, {execute(kSmall)}, {.key = "k"}).results, "ok");
  Connection connection = worker(a_);
  begin_with(connection);
  EXPECT_EQ(pipeline(connection, {execute("COMMIT")}, {.key = "k"}).results,
            "422 IDEMPOTENCY_KEY_REUSED");
}

TEST_F(EmptyCommit, needs_the_option) {
  begin_cluster();
  for (const std::size_t machine : {leader_, a_})
    expect_stored_key_after({.machine = machine}, kPoll);
}

TEST_F(EmptyCommit, needs_cluster_version_4) {
  begin_cluster_of_version_3();
  expect_stored_key_after(worker(a_), kPoll);
}

TEST_F(EmptyCommit, needs_a_request_that_holds_only_the_commit) {
  begin_cluster();
  // Drivers send such a chain, which reaches the leader as one step.
  expect_stored_key(worker(a_),
                    {R"({"type":"batch","batch":{"steps":[{)" + stmt("BEGIN IMMEDIATE") +
                     R"(},{"condition":{"type":"ok","step":0},)" + stmt("COMMIT") + "}]}}"});
  expect_stored_key(worker(a_), {execute("BEGIN IMMEDIATE"), execute(kPoll), execute("COMMIT")});
  Connection connection = worker(a_);
  begin_with(connection);
  expect_stored_key(connection, {execute(kPoll), execute("COMMIT")});
}

TEST_F(EmptyCommit, a_changed_row_or_schema_is_committed_with_its_key) {
  begin_cluster();
  expect_stored_key_after(worker(a_), kSmall);
  expect_stored_key_after(worker(a_), "CREATE TABLE later(x)");
  expect_stored_key_after(worker(a_), "PRAGMA user_version=7");
  expect_rows_everywhere(1);
  EXPECT_EQ(query("SELECT count(*) FROM later") + query("PRAGMA user_version"), "07");
}

TEST_F(EmptyCommit, a_function_that_writes_is_committed_with_its_key) {
  begin_cluster();
  for (const char* statement : {"CREATE VIRTUAL TABLE f USING fts4(x)",
                                "INSERT INTO f VALUES('one')", "INSERT INTO f VALUES('two')"})
    ASSERT_EQ(query(statement), "ok");
  ASSERT_EQ(query("SELECT count(*) FROM f_segdir"), "2");
  expect_stored_key_after(worker(a_), "SELECT optimize(f) FROM f LIMIT 1");
  EXPECT_EQ(query("SELECT count(*) FROM f_segdir"), "1");
}

TEST_F(EmptyCommit, a_stream_with_temp_objects_commits_them_with_an_entry) {
  begin_cluster();
  Connection connection = worker(a_);
  for (const char* statement : {"CREATE TEMP TABLE own(x)", "INSERT INTO own VALUES(1)", kPoll}) {
    const LogIndex before = core(leader_).last_index();
    begin_with(connection, statement);
    EXPECT_EQ(commit(connection).results, "ok");
    EXPECT_GT(core(leader_).last_index(), before) << statement;
  }
  EXPECT_EQ(sql(connection, "SELECT count(*) FROM own"), "1");
  EXPECT_EQ(status_of(leader_).empty_commits, 0U);
}

TEST_F(EmptyCommit, the_session_position_covers_what_the_transaction_has_read) {
  begin_cluster();
  for (const std::size_t machine : {leader_, a_}) {
    world->machine(a_).hold_applier(true);
    const Reply write = send(leader_, kSmall);
    ASSERT_EQ(outcome(write), "ok");
    Connection connection = worker(machine);
    connection.headers = {{"x-lockstep-read-level", "session"}};
    begin_with(connection);
    const std::string position = commit(connection).header("X-Lockstep-Position");
    EXPECT_TRUE(position.ends_with("." + to_string(index_of(write)))) << position;
    world->machine(a_).hold_applier(false);
  }
  EXPECT_EQ(status_of(leader_).empty_commits, 2U);
}

TEST_F(EmptyCommit, releases_the_writer_at_once_but_waits_for_the_entries_that_it_has_read) {
  begin_cluster();
  world->machine(leader_).hold_applier(true);
  send(leader_, kSmall);
  Connection connection = worker(a_);
  ASSERT_EQ(begin_with(connection), "1");
  const Asked committing = post(connection, {execute("COMMIT")}, new_key());
  Connection next = worker(b_);
  EXPECT_EQ(sql(next, "BEGIN IMMEDIATE"), "ok");
  world->run_for(milliseconds(200));
  EXPECT_FALSE(committing->has_value());
  world->machine(leader_).hold_applier(false);
  EXPECT_EQ(await(connection, committing).results, "ok");
  EXPECT_EQ(status_of(leader_).empty_commits, 1U);
}

TEST_F(EmptyCommit, a_leader_that_is_cut_off_does_not_confirm_what_has_changed_since) {
  begin_cluster();
  Connection connection = worker(leader_);
  isolate(leader_);
  ASSERT_EQ(begin_with(connection), "0");
  const Asked committing = post(connection, {execute("COMMIT")}, new_key());
  ASSERT_EQ(outcome(send(new_leader(leader_).value(), kSmall)), "ok");
  EXPECT_FALSE(committing->has_value());
  world->network().heal(false);
  EXPECT_TRUE(await(connection, committing).results.ends_with("TRANSACTION_ABORTED"))
      << committing->value().http.body;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
