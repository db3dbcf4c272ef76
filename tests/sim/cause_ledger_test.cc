// The ledger of causes: what it records, which errors that explains, and what an objection does.
#include "sim/machine/cause_ledger.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/clients/requests.h"
#include "sim/features/causes/error_judge.h"
#include "sim/features/causes/limit_watch.h"
#include "sim/features/causes/response_errors.h"
#include "sim/features/causes/setting_causes.h"
#include "sim/machine/util/excluded.h"
#include "sim/machine/util/exclusion_counts.h"
#include "tests/sim/support/drama.h"
#include "wire/forward.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(CauseLedger, a_cause_lasts_until_its_latest_end_and_only_in_its_place) {
  TimePoint now{};
  CauseLedger ledger(now);
  ledger.note(CauseKind::late_message, {0, 1}, seconds(5));
  ledger.begin(CauseKind::pause, {2});
  now += seconds(1);
  ledger.note(CauseKind::late_message, {0, 1}, seconds(1));
  EXPECT_TRUE(ledger.has_lasted(CauseKind::late_message, {0, 1}, TimePoint(seconds(5))));
  EXPECT_FALSE(ledger.has_lasted(CauseKind::late_message, {0, 1}, TimePoint(seconds(6))));
  EXPECT_FALSE(ledger.has_lasted(CauseKind::late_message, {1, 0}, now));
  EXPECT_TRUE(ledger.has_lasted(CauseKind::pause, {2}, now + seconds(100)));
  ledger.end(CauseKind::pause, {2});
  now += seconds(1);
  ledger.end(CauseKind::pause, {2});
  EXPECT_FALSE(ledger.has_lasted(CauseKind::pause, {2}, now));
  EXPECT_EQ(ledger.entries().size(), 2U);
}

TEST(CauseLedger, a_delay_below_its_threshold_is_no_cause) {
  const TimePoint now{};
  CauseLedger ledger(now);
  ledger.set_threshold(CauseKind::slow_job, milliseconds(50));
  ledger.note_delay(CauseKind::slow_job, {0}, milliseconds(49), {});
  EXPECT_TRUE(ledger.entries().empty());
  ledger.note_delay(CauseKind::slow_job, {0}, milliseconds(50), {});
  EXPECT_TRUE(ledger.has_lasted(CauseKind::slow_job, {0}, now));
}

std::vector<ErrorKind> kinds_in(unsigned status, const std::string& body) {
  const api::Response response{.status = status, .headers = {}, .body = body};
  std::vector<ErrorKind> kinds;
  for (const ResponseError& error : errors_in(response)) kinds.push_back(error.kind);
  return kinds;
}

TEST(ResponseErrors, each_kind_in_a_response_is_found_once) {
  using enum ErrorKind;
  EXPECT_EQ(kinds_in(503, "leader not found\n"), std::vector{unavailable});
  EXPECT_EQ(kinds_in(503, R"({"message":"a \"b\"","code":"UNAVAILABLE"})"),
            std::vector{unavailable});
  EXPECT_EQ(kinds_in(200, R"({"results":[{"error":"database or disk is full: free space"}]})"),
            std::vector{disk_full});
  EXPECT_EQ(kinds_in(200, R"({"step_errors":[{"message":"server busy","code":"SQLITE_ERROR"},)"
                          R"({"message":"the stream was lost","code":"OUTCOME_UNKNOWN"},)"
                          R"({"message":"the stream was lost","code":"OUTCOME_UNKNOWN"}]})"),
            (std::vector{late_memory_refusal, lost_stream}));
}

TEST(ResponseErrors, errors_of_sql_and_quoted_errors_need_no_cause) {
  EXPECT_TRUE(
      kinds_in(200, R"({"error":{"message":"no such table","code":"SQLITE_ERROR"}})").empty());
  EXPECT_TRUE(kinds_in(200, R"({"results":[{"error":"database or disk is full"}]})").empty());
  EXPECT_TRUE(kinds_in(200, R"({"values":[["{\"error\":\"disk is full\"}"]]})").empty());
}

TEST(Timeouts, a_clients_timeout_needs_rivals_unless_a_lone_write_can_take_that_long) {
  Swarm swarm = calm_swarm();
  const auto cause = [&swarm](const Wait& wait) {
    return cause_in_timeouts(swarm, "queue wait timeout", wait);
  };
  Wait wait{.of_request = seconds(1), .timeout = seconds(1), .is_queued = true};
  EXPECT_EQ(cause(wait), std::nullopt);
  wait.had_rivals = true;
  EXPECT_EQ(cause(wait), CauseKind::busy_writer);
  wait.had_rivals = false;
  swarm.write_queue.timeout = milliseconds(900);
  EXPECT_EQ(cause(wait), CauseKind::short_timeout);
  wait.of_request = milliseconds(500);
  EXPECT_EQ(cause(wait), std::nullopt);
}

TEST(Timeouts, a_step_timeout_explains_lost_temp_objects_only_if_the_request_has_lasted_as_long) {
  Swarm swarm = calm_swarm();
  const auto cause = [&swarm](Duration of_request) {
    return cause_in_timeouts(swarm, "the TEMP objects of the stream were lost",
                             {.of_request = of_request, .of_transaction = seconds(1)});
  };
  EXPECT_EQ(cause(milliseconds(250)), std::nullopt);
  swarm.tunables["step_timeout"] = Duration(milliseconds(100)).count();
  EXPECT_EQ(cause(milliseconds(250)), CauseKind::short_timeout);
  EXPECT_EQ(cause(milliseconds(50)), std::nullopt);
}

using CountedLimits = Drama;

TEST_F(CountedLimits, a_small_limit_explains_an_error_only_if_the_clients_have_reached_it) {
  constexpr std::string_view kRefusal = "too many reads are waiting";
  Swarm swarm = calm_swarm();
  swarm.node.pending_reads_max = 2;
  begin(swarm, 1);
  world->run_for(seconds(20));
  auto& limits = world->part<LimitWatch>();
  const api::Request read = http_request("POST", "/db/query", R"(["SELECT 1"])");
  const TimePoint began = world->now();
  limits.arrive(read, {});
  limits.arrive(read, {});
  EXPECT_FALSE(limits.explains(kRefusal, began));
  limits.respond(limits.arrive(read, {}), {.is_success = true});
  world->run_for(seconds(1));
  EXPECT_TRUE(limits.explains(kRefusal, began));
  EXPECT_FALSE(limits.explains("too many writes are waiting", began));
  EXPECT_FALSE(limits.explains(kRefusal, world->now()));
}

TEST_F(CountedLimits, a_forwarded_request_counts_as_a_stream_only_if_it_opens_one) {
  constexpr std::string_view kRefusal = "all 2 streams are in use";
  Swarm swarm = calm_swarm();
  swarm.node.streams.streams_max = 2;
  begin(swarm, 1);
  world->run_for(seconds(20));
  auto& limits = world->part<LimitWatch>();
  const auto is_explained_after = [&](const wire::Forward& forward) {
    wire::Frame frame;
    frame.body = forward;
    world->on_sent.emit(world->machine(0), frame, {});
    return limits.explains(kRefusal, world->now());
  };
  wire::Forward opening;
  opening.method = "POST";
  opening.target = "/v3/pipeline";
  wire::Forward continuing = opening;
  continuing.headers = {{"lockstep-for-owner", "1"}};
  wire::Forward without_stream = opening;
  without_stream.target = "/db/execute";
  EXPECT_FALSE(is_explained_after(opening));
  EXPECT_FALSE(is_explained_after(opening));
  EXPECT_FALSE(is_explained_after(continuing));
  EXPECT_FALSE(is_explained_after(without_stream));
  EXPECT_TRUE(is_explained_after(opening));
}

TEST_F(CountedLimits, a_write_may_wait_only_for_the_readers_of_a_nearly_full_wal) {
  constexpr std::string_view kTimeout = "the leader could not start the write for 1s";
  for (const bool is_small : {false, true}) {
    Swarm swarm = calm_swarm();
    swarm.node.wal_bytes_max = is_small ? 16U << 10U : 16U << 20U;
    begin(swarm, 1);
    world->run_for(seconds(20));
    auto& limits = world->part<LimitWatch>();
    for (std::size_t i = 0; i < world->size(); ++i) limits.after_step(world->machine(i));
    limits.arrive(http_request("POST", "/db/execute", R"(["DELETE FROM kv"])"), {});
    EXPECT_FALSE(limits.may_have_paused_write(kTimeout, world->now()));
    limits.arrive(http_request("POST", "/db/query", R"(["SELECT 1"])"), {});
    EXPECT_EQ(limits.may_have_paused_write(kTimeout, world->now()), is_small);
    EXPECT_FALSE(limits.may_have_paused_write("leader not found", world->now()));
  }
}

TEST(Allowances, a_call_at_run_time_counts_as_a_use) {
  const auto names = exclusion_names();
  const auto row = std::ranges::find(names, "damaged archives") - names.begin();
  reset_exclusion_counts();
  static_assert(excluded("damaged archives"));
  EXPECT_TRUE(excluded("damaged archives"));
  std::vector<std::uint64_t> expected(names.size());
  expected.at(static_cast<std::size_t>(row)) = 1;
  EXPECT_EQ(exclusion_counts(), expected);
}

class JudgedErrors : public Drama {
 protected:
  // The start of the nodes is a cause too, so it must be long past.
  void SetUp() override {
    begin(3);
    world->run_for(seconds(20));
    leader = world->leader().value();
    follower = (leader + 1) % 3;
    other = (leader + 2) % 3;
  }
  ErrorJudge& judge() { return world->part<ErrorJudge>(); }
  const ErrorCount& count(ErrorKind kind) {
    return judge().counts().at(static_cast<std::size_t>(kind));
  }
  bool has_cause(ErrorKind kind, std::size_t node) {
    return judge().judge(
        {.kind = kind, .text = "the text", .since = world->now(), .nodes = NodeSet().set(node)});
  }

  std::size_t leader = 0;
  std::size_t follower = 0;
  std::size_t other = 0;
};

TEST_F(JudgedErrors, an_objection_is_counted_and_traced_but_does_not_fail_the_run) {
  std::string traced;
  world->trace().set_sink([&traced](const TraceEvent& event) {
    if (event.type == "objection") traced = event.text("text");
  });
  EXPECT_FALSE(has_cause(ErrorKind::unavailable, follower));
  world->trace().set_sink(nullptr);
  EXPECT_EQ(count(ErrorKind::unavailable).objections, 1U);
  EXPECT_TRUE(traced.contains("the text") && traced.contains("node down n3")) << traced;
  EXPECT_EQ(violation(), "");
}

TEST_F(JudgedErrors, the_role_in_one_row_lets_the_ledger_fail_the_run_for_that_kind_alone) {
  world->set_full(other, true);
  world->set_full(other, false);
  world->run_for(seconds(20));
  judge().row(ErrorKind::disk_full).role = ErrorRow::Role::decides;
  EXPECT_FALSE(has_cause(ErrorKind::unavailable, follower));
  EXPECT_EQ(violation(), "");
  EXPECT_FALSE(has_cause(ErrorKind::disk_full, follower));
  EXPECT_TRUE(violation().starts_with("error without a cause: 'disk full'")) << violation();
  EXPECT_TRUE(violation().contains("full disk " + world->machine(other).name())) << violation();
}

TEST_F(JudgedErrors, a_full_disk_explains_its_error_only_until_the_quota_is_renewed) {
  world->set_full(other, true);
  world->run_for(seconds(20));
  EXPECT_TRUE(has_cause(ErrorKind::disk_full, follower));
  EXPECT_FALSE(has_cause(ErrorKind::no_memory, other));
  world->set_full(other, false);
  world->run_for(seconds(1));
  EXPECT_TRUE(has_cause(ErrorKind::disk_full, follower));
  world->run_for(seconds(20));
  EXPECT_FALSE(has_cause(ErrorKind::disk_full, follower));
}

TEST_F(JudgedErrors, a_fault_off_the_path_of_a_request_counts_only_if_it_breaks_the_quorum) {
  world->crash(other, {}, std::nullopt);
  world->run_for(seconds(1));
  EXPECT_TRUE(has_cause(ErrorKind::unavailable, other));
  EXPECT_FALSE(has_cause(ErrorKind::unavailable, follower));
  EXPECT_FALSE(has_cause(ErrorKind::unavailable, leader));
  world->pause(follower, seconds(1));
  EXPECT_TRUE(has_cause(ErrorKind::unavailable, leader));
}

TEST_F(JudgedErrors, a_cut_link_to_the_leader_explains_errors_only_at_its_other_end) {
  world->network().set_cut(leader, other, true);
  world->run_for(milliseconds(200));
  EXPECT_TRUE(has_cause(ErrorKind::unavailable, other));
  EXPECT_FALSE(has_cause(ErrorKind::unavailable, follower));
}

TEST_F(JudgedErrors, a_needless_election_does_not_excuse_itself) {
  world->machine(leader).as_step(
      [](node::Node& node) { node.transfer_leadership(std::nullopt, [](const Status&) {}); });
  const std::size_t successor = new_leader(leader).value();
  EXPECT_FALSE(has_cause(ErrorKind::unavailable, leader));
  world->transfer_leadership(successor);
  world->run_for(milliseconds(10));
  EXPECT_TRUE(has_cause(ErrorKind::unavailable, leader));
}

TEST_F(JudgedErrors, the_response_to_any_client_is_judged) {
  world->crash(leader, {}, std::nullopt);
  world->crash(other, {}, std::nullopt);
  world->run_for(seconds(5));
  const auto response = world->ask(
      follower, http_request("POST", "/db/execute?timeout=1s", R"(["DROP TABLE t"])"), seconds(30));
  ASSERT_EQ(response.value().status, 503U);
  EXPECT_EQ(count(ErrorKind::unavailable).judged, 1U);
  EXPECT_EQ(count(ErrorKind::unavailable).objections, 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
