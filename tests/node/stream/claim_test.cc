// Tickets, stamps, and the leader's decisions on claims (docs/reference/claims.md).
#include <cstdlib>

#include "node/stream/ticket.h"
#include "sql/changes/capture_options.h"
#include "tests/node/stream/hrana_fixture.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr char kBegin[] = "BEGIN IMMEDIATE";
constexpr char kAdd[] = "INSERT INTO t(v) VALUES('new') RETURNING k";
constexpr char kAddRandom[] = "INSERT INTO t(v) VALUES(hex(randomblob(8))) RETURNING v";
constexpr char kSeconds[] = "SELECT strftime('%s','now')";
constexpr char kTimeAndRandom[] = "SELECT strftime('%Y-%m-%d %H:%M:%f','now') || random()";
constexpr char kStoreSql[] = R"({"type":"store_sql","sql_id":1,"sql":"SELECT 1"})";
// Its time is 1,000 s after the beginning of 1970.
constexpr char kOldStamp[] = "1.f4240.5eed.5eed";

class Claims : public HranaScenario {
 protected:
  Connection open_transaction(std::size_t machine) {
    Connection connection{.machine = machine};
    EXPECT_EQ(pipeline(connection, {execute(kBegin), execute(kAdd)}).results, "ok | 3");
    EXPECT_NE(connection.ticket, "");
    return connection;
  }
  void kill(std::size_t machine) { world->crash(machine, {}, std::nullopt); }
  // Returns when the next leader has collected the open transactions.
  void kill_leader() {
    kill(leader_);
    leader_ = new_leader(leader_).value();
    world->run_for(seconds(2));
  }
  Asked post_claim(const Connection& connection, const Connection& old) {
    return post(connection, {execute(kBegin)}, {.claim = old.ticket});
  }
  std::string claim(Connection& connection, const Connection& old) {
    return await(connection, post_claim(connection, old)).results;
  }
  // The result as the leader's metric names it, which must agree with the response.
  std::string decide(std::size_t machine, const Connection& old) {
    const node::ClaimCounts before = status_of(leader_).claims;
    Connection connection{.machine = machine};
    const std::string response = claim(connection, old);
    const node::ClaimCounts after = status_of(leader_).claims;
    std::string results;
    std::size_t i = 0;
    for (const char* name : {"accepted", "stale", "owner_alive", "not_open"}) {
      if (after.at(i) != before.at(i)) results += name;
      ++i;
    }
    EXPECT_EQ(response, results == "accepted" ? "ok" : "CLAIM_REFUSED");
    return results;
  }
  // A new stream in a claimed transaction that has run only its BEGIN.
  Connection claimed_transaction() {
    const Connection old = open_transaction(leader_);
    kill_leader();
    Connection connection{.machine = a_};
    EXPECT_EQ(claim(connection, old), "ok");
    return connection;
  }
  std::int64_t leaders_seconds() { return world->machine(leader_).clock().wall().unix_ms / 1000; }
  void expect_current(const std::string& seconds_text) {
    EXPECT_LE(std::abs(std::stoll(seconds_text) - leaders_seconds()), 1) << seconds_text;
  }
};

// --- Tickets and stamps

TEST_F(Claims, a_ticket_names_the_term_and_the_end_of_the_log_while_its_transaction_is_open) {
  begin_cluster();
  for (const std::size_t machine : {leader_, a_}) {
    Connection connection = open_transaction(machine);
    const node::Ticket ticket = node::decode_ticket(connection.ticket).value();
    EXPECT_EQ(ticket.term, core(leader_).term());
    EXPECT_EQ(ticket.index, core(leader_).last_index());
    EXPECT_EQ(ticket.stream, status_of(leader_).writer.value().stream);
    const Response ended = pipeline(connection, {execute(kAddRandom), execute("ROLLBACK")});
    EXPECT_EQ(ended.ticket, "");
    EXPECT_TRUE(ended.stamps.empty());
  }
}

TEST_F(Claims, the_position_of_a_stamp_counts_skipped_and_failed_statements_only) {
  begin_cluster();
  const std::string if_failed = R"("condition":{"type":"error","step":0},)";
  const std::string batch = R"({"type":"batch","batch":{"steps":[{)" + stmt("SELECT 1") + "},{" +
                            if_failed + stmt(kSeconds) + "},{" + stmt(kSeconds) + "},{" +
                            stmt("INSERT INTO t VALUES(1,random())") + "},{" + stmt(kAddRandom) +
                            "}]}}";
  for (const std::size_t machine : {leader_, a_}) {
    Connection connection{.machine = machine};
    const Response response =
        pipeline(connection, {execute(kBegin), kStoreSql, R"({"type":"describe","sql_id":1})",
                              R"({"type":"sequence","sql":"SELECT random(); SELECT 2"})", batch,
                              execute("SELECT 3"), execute("SELECT random()")});
    std::vector<std::size_t> positions;
    for (const auto& [position, stamp] : response.stamps) positions.push_back(position);
    EXPECT_EQ(positions, (std::vector<std::size_t>{3, 4, 5, 7})) << response.http.body;
    EXPECT_EQ(sql(connection, "ROLLBACK"), "ok");
  }
}

TEST_F(Claims, without_the_option_the_members_are_neither_sent_nor_read) {
  begin_cluster();
  Connection connection{.machine = a_, .options = "c-api"};
  const Response response =
      pipeline(connection, {execute(kBegin), execute("SELECT random() IS NULL", "malformed")},
               {.claim = "x"});
  EXPECT_EQ(response.results, "ok | 0");
  EXPECT_FALSE(response.http.body.contains("ticket") || response.http.body.contains("stamps"));
}

class NoTicket : public Claims {
 protected:
  void expect_none_after(const std::string& begin, const std::string& statement = kAddRandom) {
    for (const std::size_t machine : {leader_, a_}) {
      Connection connection{.machine = machine};
      const Response response = pipeline(connection, {execute(begin), execute(statement)});
      EXPECT_FALSE(response.http.body.contains("ticket") || response.http.body.contains("stamps"))
          << response.http.body;
      EXPECT_EQ(sql(connection, "COMMIT"), "ok");
    }
  }
};

TEST_F(NoTicket, below_cluster_version_4_which_also_refuses_claims) {
  begin_cluster_of_version_3();
  expect_none_after(kBegin);
  Connection connection{.machine = a_};
  EXPECT_EQ(claim(connection, {.ticket = "1.1.1.1.ffff"}), "409 CLAIM_REFUSED");
}

TEST_F(NoTicket, in_concurrent_mode) {
  begin_cluster();
  set_concurrent();
  expect_none_after(kBegin);
}

TEST_F(NoTicket, after_begin_exclusive) {
  begin_cluster();
  expect_none_after("BEGIN EXCLUSIVE");
}

TEST_F(NoTicket, for_a_transaction_that_cannot_be_recorded) {
  begin_cluster({.recorded_bytes_max = 10});
  expect_none_after(kBegin);
}

TEST_F(NoTicket, for_reads_from_a_snapshot) {
  begin_cluster();
  expect_none_after("BEGIN", kTimeAndRandom);
}

TEST_F(NoTicket, after_the_leader_has_repeated_the_transaction_with_a_later_time) {
  begin_cluster();
  Connection connection = open_transaction(a_);
  ASSERT_EQ(sql(connection, "UPDATE t SET v=strftime('%f','now')"), "ok");
  world->pause(a_, seconds(1));
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  world->run_for(seconds(1));
  const Response response = pipeline(connection, {execute(kAdd)});
  EXPECT_EQ(response.results, "4");
  EXPECT_EQ(response.ticket, "");
}

TEST_F(Claims, a_stored_response_has_no_stamp) {
  begin_cluster();
  // With stored SQL, the stream outlives its transaction.
  const Requests requests{kStoreSql, execute(kAddRandom), execute("COMMIT")};
  Connection connection = open_transaction(a_);
  Connection retrying = connection;
  const Response first = pipeline(connection, requests, {.key = "k"});
  const Response stored = pipeline(retrying, requests, {.key = "k"});
  ASSERT_EQ(stored.header("X-Lockstep-Replayed"), "true") << stored.http.body;
  EXPECT_EQ(stored.results, first.results);
  EXPECT_FALSE(stored.http.body.contains("ticket") || stored.http.body.contains("stamps"));
}

// --- The request

TEST_F(Claims, a_claim_neither_spends_its_baton_nor_closes_the_stream_that_has_spent_it) {
  begin_cluster();
  Connection old{.machine = a_};
  ASSERT_EQ(sql(old, "PRAGMA recursive_triggers=ON"), "ok");
  const Connection before = old;
  ASSERT_EQ(sql(old, kBegin), "ok");
  for (const std::size_t machine : {a_, b_}) {
    Connection connection{.machine = machine, .baton = before.baton};
    EXPECT_EQ(claim(connection, old), "CLAIM_REFUSED");
  }
  EXPECT_EQ(pipeline(old, {execute(kAdd), execute("COMMIT")}).results, "3 | ok");
  Connection elsewhere{.machine = b_, .baton = before.baton};
  EXPECT_EQ(sql(elsewhere, "PRAGMA recursive_triggers"), "1");
}

TEST_F(Claims, a_claim_has_the_pragmas_of_its_baton_and_those_before_its_begin) {
  begin_cluster();
  Connection old{.machine = leader_};
  ASSERT_EQ(sql(old, "PRAGMA recursive_triggers=ON"), "ok");
  Connection connection{.machine = a_, .baton = old.baton};
  ASSERT_EQ(sql(old, kBegin), "ok");
  kill(leader_);
  EXPECT_EQ(pipeline(connection,
                     {execute("PRAGMA foreign_keys=ON"), execute(kBegin),
                      execute("PRAGMA recursive_triggers"), execute("PRAGMA foreign_keys")},
                     {.claim = old.ticket})
                .results,
            "ok | ok | 1 | 1");
  EXPECT_EQ(sql(connection, kSeconds, kOldStamp), "1000");
}

TEST_F(Claims, a_claim_with_a_key_or_with_the_baton_of_a_transaction_is_refused) {
  begin_cluster();
  Connection old = open_transaction(a_);
  Connection connection{.machine = b_};
  EXPECT_EQ(pipeline(connection, {execute(kBegin)}, {.claim = old.ticket, .key = "k"}).results,
            "409 CLAIM_REFUSED");
  connection.baton = old.baton;
  EXPECT_EQ(claim(connection, old), "409 CLAIM_REFUSED");
  EXPECT_EQ(sql(old, "COMMIT"), "ok");
}

TEST_F(Claims, a_refused_claim_runs_none_of_its_statements) {
  begin_cluster();
  Connection old = open_transaction(a_);
  ASSERT_EQ(sql(old, "COMMIT"), "ok");
  Connection connection{.machine = b_};
  EXPECT_TRUE(pipeline(connection, {execute(kBegin), execute("DELETE FROM t"), execute("COMMIT")},
                       {.claim = old.ticket})
                  .results.starts_with("CLAIM_REFUSED"));
  EXPECT_EQ(query("SELECT count(*) FROM t"), "3");
}

// --- The old stream is unknown

TEST_F(Claims, a_claim_during_the_election_goes_before_a_write_that_came_earlier) {
  begin_cluster();
  Connection old = open_transaction(leader_);
  const Response first = pipeline(old, {execute(kTimeAndRandom)});
  kill(leader_);
  Connection other{.machine = b_};
  const Asked waiting = post(other, {execute(kAdd)}, {});
  world->run_for(milliseconds(50));
  Connection connection{.machine = a_};
  ASSERT_EQ(claim(connection, old), "ok");
  EXPECT_EQ(sql(connection, kAdd), "3");
  EXPECT_EQ(sql(connection, kTimeAndRandom, first.stamps.at(0)), first.results);
  EXPECT_EQ(sql(connection, "COMMIT"), "ok");
  EXPECT_EQ(await(other, waiting).results, "4");
  EXPECT_TRUE(has_metric(world->leader().value(),
                         R"(lockstep_transaction_claims_total{result="accepted"} 1)"));
}

TEST_F(Claims, a_claim_after_the_takeover_heads_the_queue) {
  begin_cluster();
  const Connection old = open_transaction(leader_);
  kill_leader();
  Connection holder{.machine = leader_};
  ASSERT_EQ(sql(holder, kBegin), "ok");
  const Asked waiting = post({.machine = leader_}, {execute(kAdd)}, {});
  world->run_for(milliseconds(50));
  Connection connection{.machine = a_};
  const Asked claiming = post_claim(connection, old);
  world->run_for(milliseconds(50));
  ASSERT_FALSE(claiming->has_value());
  ASSERT_EQ(sql(holder, "ROLLBACK"), "ok");
  EXPECT_EQ(await(connection, claiming).results, "ok");
  EXPECT_EQ(sql(connection, kAdd), "3");
  EXPECT_FALSE(waiting->has_value());
}

TEST_F(Claims, a_claim_stays_fresh_if_a_snapshot_compacts_the_log_past_its_ticket) {
  begin_cluster();
  Connection old = open_transaction(leader_);
  const Response first = pipeline(old, {execute(kTimeAndRandom)});
  kill_leader();
  world->machine(leader_).as_step([](node::Node& node) { node.snapshot(0, nullptr); });
  const LogIndex ticket = node::decode_ticket(old.ticket).value().index;
  ASSERT_TRUE(until([&] { return !core(leader_).term_at(ticket); }, seconds(10)));
  Connection connection{.machine = a_};
  ASSERT_EQ(claim(connection, old), "ok");
  EXPECT_EQ(sql(connection, kTimeAndRandom, first.stamps.at(0)), first.results);
}

TEST_F(Claims, a_claim_is_stale_after_a_commit) {
  begin_cluster();
  const Connection old = open_transaction(leader_);
  kill_leader();
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  EXPECT_EQ(decide(a_, old), "stale");
}

TEST_F(Claims, a_claim_is_stale_after_a_commit_at_the_index_of_a_lost_entry) {
  begin_cluster();
  isolate(leader_);
  for (int i = 0; i < 3; ++i) {
    send(leader_, kSmall);
    world->run_for(milliseconds(10));
  }
  const Connection old = open_transaction(leader_);
  kill_leader();
  ASSERT_EQ(outcome(send(leader_, kSmall)), "ok");
  ASSERT_LE(core(leader_).last_index(), node::decode_ticket(old.ticket).value().index);
  EXPECT_EQ(decide(a_, old), "stale");
}

TEST_F(Claims, a_claim_is_refused_if_the_owner_has_reported_to_the_new_leader) {
  begin_cluster();
  Connection old = open_transaction(a_);
  ASSERT_EQ(sql(old, "ROLLBACK"), "ok");
  kill_leader();
  EXPECT_EQ(decide(b_, old), "not_open");
}

TEST_F(Claims, a_ticket_of_a_later_term_is_refused) {
  begin_cluster();
  const node::Ticket ticket{.stream = 1,
                            .owner = 1,
                            .term = Term{core(leader_).term().value + 1},
                            .index = core(leader_).last_index()};
  EXPECT_EQ(decide(a_, {.ticket = node::encode_ticket(ticket)}), "not_open");
}

// --- The old stream is open on another node

TEST_F(Claims, a_claim_runs_once_the_owner_has_been_silent_for_750_ms) {
  begin_cluster();
  const Connection old = open_transaction(a_);
  kill(a_);
  const Asked waiting = post({.machine = leader_}, {execute(kAdd)}, {});
  world->run_for(milliseconds(50));
  Connection connection{.machine = b_};
  const Asked claiming = post_claim(connection, old);
  world->run_for(milliseconds(650));
  EXPECT_FALSE(claiming->has_value());
  world->run_for(milliseconds(150));
  ASSERT_TRUE(claiming->has_value());
  EXPECT_EQ(await(connection, claiming).results, "ok");
  EXPECT_EQ(sql(connection, kAdd), "3");
  EXPECT_FALSE(waiting->has_value());
}

TEST_F(Claims, a_claim_is_refused_if_the_owner_reports_first_and_the_old_stream_commits) {
  begin_cluster();
  Connection old = open_transaction(a_);
  EXPECT_EQ(decide(b_, old), "owner_alive");
  EXPECT_EQ(status_of(leader_).suspensions.silent_owner, 0U);
  EXPECT_EQ(sql(old, "COMMIT"), "ok");
  EXPECT_EQ(values(), "a,b,new");
}

// The leader cannot tell this from a claim that has overtaken the last report of a dead owner.
TEST_F(Claims, a_report_that_arrives_just_after_a_claim_does_not_refuse_it) {
  begin_cluster();
  const Connection old = open_transaction(a_);
  // The refusal follows a report, and the next one is due 150 ms later.
  ASSERT_EQ(decide(leader_, old), "owner_alive");
  world->run_for(milliseconds(140));
  Connection connection{.machine = leader_};
  const Asked claiming = post_claim(connection, old);
  world->run_for(milliseconds(30));
  kill(a_);
  EXPECT_EQ(await(connection, claiming).results, "ok");
}

TEST_F(Claims, an_accepted_claim_does_not_end_the_old_stream) {
  begin_cluster();
  Connection old = open_transaction(a_);
  world->pause(a_, seconds(1));
  Connection connection{.machine = b_};
  ASSERT_EQ(claim(connection, old), "ok");
  ASSERT_EQ(sql(connection, "ROLLBACK"), "ok");
  world->run_for(seconds(1));
  EXPECT_EQ(sql(old, "COMMIT"), "ok");
  EXPECT_EQ(query("SELECT count(*) FROM t"), "3");
}

TEST_F(Claims, the_transaction_of_another_user_cannot_be_claimed) {
  begin_cluster();
  const Connection old = open_transaction(a_);
  kill(a_);
  const node::StreamId of_ada = open();
  std::optional<node::StatementReply> reply;
  with_streams([&](node::Streams& all) {
    all.begin_request(of_ada, {.claim = node::decode_ticket(old.ticket)});
    all.execute(of_ada, command_of(kBegin),
                [&reply](node::StatementReply got) { reply = std::move(got); });
  });
  ASSERT_TRUE(until([&] { return reply.has_value(); }));
  ASSERT_FALSE(reply->has_value());
  EXPECT_EQ(reply->error().kind, node::StreamError::Kind::claim_refused);
  EXPECT_EQ(decide(b_, old), "accepted");
}

// --- Anything else

TEST_F(Claims, the_leaders_own_transaction_cannot_be_claimed) {
  begin_cluster();
  Connection old = open_transaction(leader_);
  EXPECT_EQ(decide(a_, old), "owner_alive");
  EXPECT_EQ(sql(old, "COMMIT"), "ok");
}

TEST_F(Claims, a_transaction_that_has_ended_in_this_term_cannot_be_claimed) {
  begin_cluster();
  Connection old = open_transaction(a_);
  ASSERT_EQ(sql(old, "ROLLBACK"), "ok");
  let_arrive();
  kill(a_);
  EXPECT_EQ(decide(b_, old), "not_open");
}

TEST_F(Claims, a_cancelled_transaction_cannot_be_claimed) {
  begin_cluster();
  const Connection old = open_transaction(a_);
  kill(a_);
  world->machine(leader_).as_step(
      [&](node::Node& node) { EXPECT_TRUE(node.cancel_write(node.writes().at(0).id)); });
  let_arrive();
  EXPECT_EQ(decide(b_, old), "not_open");
}

TEST_F(Claims, a_transaction_cannot_be_claimed_twice_at_a_time) {
  begin_cluster();
  const Connection old = open_transaction(leader_);
  kill_leader();
  ASSERT_EQ(decide(a_, old), "accepted");
  EXPECT_EQ(decide(b_, old), "not_open");
}

// --- Times and seeds

TEST_F(Claims, a_stamp_counts_only_in_a_transaction_that_a_claim_began) {
  begin_cluster();
  Connection connection = claimed_transaction();
  const std::string random = sql(connection, "SELECT random()", kOldStamp);
  EXPECT_EQ(sql(connection, "SELECT random()", kOldStamp), random);
  EXPECT_EQ(sql(connection, kSeconds, kOldStamp), "1000");
  ASSERT_EQ(sql(connection, "COMMIT"), "ok");
  ASSERT_EQ(sql(connection, kBegin), "ok");
  EXPECT_NE(sql(connection, "SELECT random()", kOldStamp), random);
  expect_current(sql(connection, kSeconds, kOldStamp));
}

TEST_F(Claims, a_time_ahead_of_the_leaders_clock_is_replaced_by_that_clock) {
  begin_cluster();
  Connection connection = claimed_transaction();
  const wire::Stamp ahead{.now = {(leaders_seconds() + 3600) * 1000}};
  const Response response = pipeline(connection, {execute(kSeconds, node::encode_stamp(ahead))});
  expect_current(response.results);
  EXPECT_EQ(node::decode_stamp(response.stamps.at(0)).value().now.unix_ms / 1000,
            std::stoll(response.results));
}

TEST_F(Claims, a_claim_loses_its_times_if_a_commit_passes_it) {
  begin_cluster();
  const Connection old = open_transaction(leader_);
  kill_leader();
  Connection holder = open_transaction(leader_);
  Connection connection{.machine = a_};
  const Asked claiming = post_claim(connection, old);
  let_arrive();
  ASSERT_EQ(sql(holder, "COMMIT"), "ok");
  ASSERT_EQ(await(connection, claiming).results, "ok");
  expect_current(sql(connection, kSeconds, kOldStamp));
}

// The leader dies after the empty commit of a poll has released the writer, and before it responds.
TEST_F(Claims, a_claim_keeps_its_times_behind_the_second_commit_of_a_poll) {
  begin_cluster();
  Connection poll{.machine = leader_, .options = "claims, empty-commit"};
  ASSERT_EQ(sql(poll, kBegin), "ok");
  isolate(leader_);
  const Asked committing = post(poll, {execute("COMMIT")}, {.key = "poll"});
  Connection old = open_transaction(leader_);
  const Response first = pipeline(old, {execute(kTimeAndRandom)});
  ASSERT_FALSE(committing->has_value());
  kill_leader();

  Connection second_poll{.machine = a_};
  ASSERT_EQ(claim(second_poll, poll), "ok");
  Connection connection{.machine = b_};
  const Asked claiming = post_claim(connection, old);
  let_arrive();
  ASSERT_EQ(pipeline(second_poll, {execute("COMMIT")}, {.key = "poll"}).results, "ok");
  ASSERT_EQ(query("SELECT count(*) > 0 FROM sqlite_lockstep_keys"), "1");
  ASSERT_EQ(await(connection, claiming).results, "ok");
  EXPECT_EQ(sql(connection, kTimeAndRandom, first.stamps.at(0)), first.results);
}

TEST_F(Claims, a_claim_stays_fresh_after_entries_that_store_only_a_key_or_a_fence) {
  begin_cluster();
  Connection lost{.machine = leader_};
  ASSERT_EQ(sql(lost, "BEGIN"), "ok");
  Connection old = open_transaction(leader_);
  const Response first = pipeline(old, {execute(kTimeAndRandom)});
  kill_leader();
  lost.machine = a_;
  ASSERT_EQ(pipeline(lost, {execute("COMMIT")}, {.key = "lost"}).results, "400 STREAM_EXPIRED");
  Connection poll{.machine = b_};
  ASSERT_EQ(sql(poll, kBegin), "ok");
  ASSERT_EQ(pipeline(poll, {execute("COMMIT")}, {.key = "poll"}).results, "ok");
  ASSERT_EQ(query("SELECT count(*) >= 2 FROM sqlite_lockstep_keys"), "1");

  Connection connection{.machine = a_};
  ASSERT_EQ(claim(connection, old), "ok");
  EXPECT_EQ(sql(connection, kTimeAndRandom, first.stamps.at(0)), first.results);
}

TEST_F(Claims, a_claim_is_stale_after_a_commit_with_a_key_and_a_change) {
  for (const char* change : {kAdd, "CREATE TABLE later(x)"}) {
    begin_cluster();
    const Connection old = open_transaction(leader_);
    kill_leader();
    Connection other{.machine = b_};
    pipeline(other, {execute(kBegin), execute(change)});
    ASSERT_EQ(pipeline(other, {execute("COMMIT")}, {.key = "k"}).results, "ok");
    EXPECT_EQ(decide(a_, old), "stale") << change;
  }
}

TEST_F(Claims, the_leader_repeats_with_the_old_time_after_an_entry_that_stores_only_a_key) {
  begin_cluster();
  Connection connection = open_transaction(a_);
  const std::string time =
      sql(connection, "UPDATE t SET v=strftime('%H:%M:%f','now') WHERE k=3 RETURNING v");
  world->pause(a_, seconds(2));
  Connection poll{.machine = leader_};
  ASSERT_EQ(sql(poll, kBegin), "ok");
  ASSERT_EQ(pipeline(poll, {execute("COMMIT")}, {.key = "poll"}).results, "ok");
  ASSERT_EQ(status_of(leader_).suspensions.silent_owner, 1U);
  world->run_for(seconds(2));
  EXPECT_EQ(sql(connection, "COMMIT"), "ok");
  EXPECT_EQ(query("SELECT v FROM t WHERE k=3"), time);
}

TEST_F(Claims, keys_and_the_change_feed_keep_the_leaders_clock) {
  for (const std::string key : {"", "k"}) {
    for (const bool commits_alone : {false, true}) {
      SCOPED_TRACE("key " + key + (commits_alone ? ", COMMIT alone" : ""));
      Swarm swarm = with_small_entries();
      swarm.node.database.capture = std::make_shared<sql::CaptureOptions>();
      begin_cluster({}, swarm);
      Connection connection = claimed_transaction();
      ASSERT_EQ(sql(connection, "UPDATE t SET v=strftime('%s','now') RETURNING v", kOldStamp),
                "1000");
      Requests last{execute("COMMIT", kOldStamp)};
      if (!commits_alone) last.insert(last.begin(), execute(kAddRandom, kOldStamp));
      ASSERT_TRUE(pipeline(connection, last, {.key = key}).results.ends_with("ok"));
      expect_current(query("SELECT stamp/1000 FROM sqlite_lockstep_changes ORDER BY id DESC"));
      if (!key.empty())
        expect_current(query("SELECT stamp/1000 FROM sqlite_lockstep_keys ORDER BY id DESC"));
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
