// How a session and its scheduler treat the claims and empty commits of Lockstep's own drivers.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/json/json_object.h"
#include "sim/apptest/app/clients/unretried.h"
#include "sim/apptest/app/features/start_database.h"
#include "sim/apptest/app/schedule/scheduler.h"
#include "sim/apptest/app/session.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Lines = std::vector<std::string>;

constexpr char kBegin[] = "BEGIN IMMEDIATE";
constexpr char kRandom[] = "SELECT random() FROM t";
constexpr char kUpdate[] = "UPDATE t SET v = v + 1";

class DriverRequests : public testing::Test {
 protected:
  struct Connection {
    std::size_t node = 0;
    std::string baton = {};
    std::string ticket = {};  // This and the next are JSON.
    std::string stamp = {};
    std::string claim = {};  // This and the next go with the next request only.
    api::Headers headers = {};
  };

  void start(const std::string& faults, OrderChoice::Kind order = OrderChoice::Kind::seed) {
    SessionOptions options{.addresses = {"a:1", "b:1", "c:1"}};
    options.faults = parse_faults(faults).value();
    options.features.database =
        StartDatabase::from_dump("CREATE TABLE t (v); INSERT INTO t VALUES (0);").value();
    session_.emplace(std::move(options));
    scheduler_.emplace(*session_, ScheduleOptions{.order = {.kind = order}});
    old_.node = session_->world().leader().value();
  }

  void send(Connection& connection, const std::string& sql, const std::string& stamp = "") {
    api::Request request{.method = "POST",
                         .target = "/v3/pipeline",
                         .headers = std::exchange(connection.headers, {}),
                         .body = R"({"baton":")" + connection.baton + "\","};
    request.headers.emplace_back("x-lockstep-options", "c-api, claims");
    if (!connection.claim.empty())
      request.body += R"("claim":)" + std::exchange(connection.claim, "") + ",";
    request.body += R"("requests":[{"type":"execute","stmt":{"sql":")" + sql + '"' +
                    (stamp.empty() ? "" : R"(,"stamp":)" + stamp) + "}}]}";
    const auto take = [&connection](std::uint64_t, const std::optional<api::Response>& response) {
      if (!response) return;
      connection.baton = baton_in(response->body);
      connection.ticket = api::select_json(response->body, "ticket");
      connection.stamp = api::select_json(response->body, "stamps.0");
    };
    scheduler_->arrive(connection.node, ++sockets_, std::move(request), take, {});
  }
  void finish() {
    while (scheduler_->has_work()) {
      scheduler_->prepare({});
      scheduler_->act({}, kTimeSlice);
    }
  }
  const RequestRecord& ask(Connection& connection, const std::string& sql,
                           const std::string& stamp = "") {
    send(connection, sql, stamp);
    finish();
    return session_->journal().back();
  }
  // Sends requests 1 and 2, and request 3, which must get no response. Returns the claim's stream.
  Connection lose_third_request() {
    ask(old_, kBegin);
    ask(old_, kRandom);
    EXPECT_EQ(ask(old_, kUpdate).outcome, check::Outcome::info);
    return {.node = (old_.node + 1) % 3, .claim = old_.ticket};
  }
  [[nodiscard]] Lines names() const {
    Lines all;
    for (const RequestRecord& request : session_->journal()) all.push_back(request_name(request));
    return all;
  }

  std::optional<Session> session_;
  std::optional<Scheduler> scheduler_;
  Connection old_;
  std::uint64_t sockets_ = 0;
};

TEST_F(DriverRequests, an_accepted_claim_is_no_attempt_and_no_retry_and_takes_no_turn) {
  start("kill_leader@3:10s");
  Connection claimed = lose_third_request();
  ASSERT_EQ(ask(claimed, kBegin).result, "200");
  EXPECT_EQ(ask(claimed, kRandom, old_.stamp).returned, session_->journal().at(1).returned);
  ask(claimed, kUpdate);
  EXPECT_GT(ask(claimed, "COMMIT").committed_at, 0U);
  EXPECT_EQ(names(), (Lines{"request 1", "request 2", "request 3", "a claim", "a claim",
                            "request 3.2", "request 4"}));
  EXPECT_EQ(order_text(scheduler_->summary().order), "1x5");
  EXPECT_TRUE(find_repeated(session_->journal()).empty());
  EXPECT_FALSE(find_unretried(session_->journal()));
  const std::string seed = old_.stamp.substr(old_.stamp.size() - 9, 8);
  for (const RequestRecord& request : session_->journal()) {
    EXPECT_EQ(request.transaction, 1U);
    EXPECT_FALSE(request_line(request).contains(seed));
    for (const std::string& command : request.queries) EXPECT_FALSE(wire::stamp_of(command));
  }
}

TEST_F(DriverRequests, a_refused_claim_is_no_failure_and_leaves_no_transaction) {
  start("lose_request@3");
  Connection claimed = lose_third_request();
  const RequestRecord& refused = ask(claimed, kBegin);
  EXPECT_TRUE(
      request_line(refused).contains("(claim) BEGIN IMMEDIATE -> 200 the claim was refused"))
      << request_line(refused);
  EXPECT_FALSE(session_->streams().has_idle_transaction(false));
  EXPECT_EQ(request_name(ask(old_, kUpdate)), "request 3.2");
}

// The driver would roll the claim back, and the application would never see the error.
TEST_F(DriverRequests, a_claim_gets_no_fault_even_if_it_ends_with_a_rollback) {
  start("kill_leader@3:10s,abort_transaction@3.2,abort_transaction@4,lose_request@5");
  Connection claimed = lose_third_request();
  for (const char* sql : {kBegin, kRandom, "ROLLBACK"}) {
    const RequestRecord& request = ask(claimed, sql);
    EXPECT_TRUE(request.is_claim) << sql;
    EXPECT_EQ(request.result, "200") << sql;
  }
  EXPECT_EQ(session_->fault_count(), 1U);
  EXPECT_FALSE(ask(claimed, kBegin).is_claim);
}

TEST_F(DriverRequests, a_transaction_can_be_claimed_after_a_request_of_it_was_sent_again) {
  start("lose_request@3,kill_leader@4:10s");
  lose_third_request();
  ask(old_, kUpdate);
  ASSERT_EQ(ask(old_, "COMMIT").outcome, check::Outcome::info);
  Connection claimed{.node = (old_.node + 1) % 3, .claim = old_.ticket};
  for (const char* sql : {kBegin, kRandom, kUpdate}) EXPECT_TRUE(ask(claimed, sql).is_claim) << sql;
  EXPECT_EQ(request_name(ask(claimed, "COMMIT")), "request 4.2");
}

TEST_F(DriverRequests, an_empty_commit_does_not_get_the_entry_of_a_write_that_waited_for_it) {
  start("none", OrderChoice::Kind::arrival);
  ask(old_, kBegin);
  ask(old_, kRandom);
  Connection other{.node = old_.node};
  send(other, kUpdate);
  session_->advance(milliseconds(20));
  old_.headers = {{"x-lockstep-options", "empty-commit"}, {"idempotency-key", "k"}};
  const RequestRecord& commit = ask(old_, "COMMIT");
  EXPECT_EQ(commit.result, "200");
  EXPECT_EQ(commit.committed_at, 0U);
  EXPECT_GT(session_->journal().at(2).committed_at, 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
