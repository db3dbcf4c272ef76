#include "sim/machine/trace.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/report/trace_output.h"
#include "sim/run/run.h"
#include "sim/soak/marathon.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(Trace, events_do_not_change_the_run_and_are_in_time_order) {
  std::set<std::string> seen;
  for (const std::uint64_t seed : {1, 2, 3, 9}) {
    TimePoint last{};
    const auto check = [&](const TraceEvent& event) {
      ASSERT_GE(event.time, last) << event_line(event);
      last = event.time;
      seen.insert(std::string(event_kind_name(event.kind)) + " " + event.type);
    };
    EXPECT_EQ(run_seed(seed, {.events = check}).hash, run_seed(seed, {}).hash) << "seed " << seed;
  }
  for (const char* expected :
       {"message send", "message receive", "message drop", "disk write", "disk sync", "node start",
        "node exit", "role leader", "index log", "sql execute", "nemesis inject", "fault partition",
        "heal partition", "heal all", "client invoke", "client ok", "http response", "log raft"})
    EXPECT_TRUE(seen.contains(expected)) << expected;
}

TEST(Trace, events_do_not_change_a_soak_test) {
  EXPECT_EQ(run_marathon(1, 1, {.events = [](const TraceEvent&) {}}).hash,
            run_marathon(1, 1, {}).hash);
}

TEST(Trace, a_received_message_has_the_id_of_its_send) {
  std::map<std::uint64_t, std::string> sent;
  std::size_t received = 0;
  run_seed(2, {.events = [&](const TraceEvent& event) {
             const auto id = event.number("id");
             if (event.kind != EventKind::message || !id) return;
             if (event.type == "send") sent[*id] = event.text("name") + event.text("to");
             if (event.type != "receive") return;
             ++received;
             ASSERT_EQ(sent[*id], event.text("name") + event.node);
           }});
  EXPECT_GT(received, 100U);
}

TEST(Trace, a_timed_fault_heals_once_at_its_end_or_when_it_is_ended) {
  Trace trace;
  trace.name_node(0, "n1");
  std::vector<std::string> heals;
  trace.set_sink([&heals](const TraceEvent& event) {
    if (event.kind == EventKind::heal) heals.push_back(event_line(event));
  });
  trace.emit_fault_until(TimePoint(seconds(1)), "stall", 0);
  trace.emit_fault_until(TimePoint(seconds(2)), "stall", 0);
  trace.emit_fault_until(TimePoint(seconds(9)), "clog", 0, {{"to", "n2"}});
  trace.set_time(TimePoint(seconds(3)));
  trace.end_faults("clog");
  trace.set_time(TimePoint(seconds(10)));
  EXPECT_EQ(heals, (std::vector<std::string>{"2.000000 n1 heal    stall",
                                             "3.000000 n1 heal    clog to=n2"}));
}

TEST(Trace, an_event_is_one_line_of_text_or_json_for_any_bytes) {
  const TraceEvent event{7,
                         TimePoint(milliseconds(1500)),
                         EventKind::log,
                         "raft",
                         "n1",
                         {{"for", milliseconds(2)}, {"by", -3}, {"text", "a\nb\xff\""}}};
  EXPECT_EQ(event_line(event), "1.500000 n1 log     raft for=2ms by=-3: a b\\xff\"");
  EXPECT_FALSE(event_json(event).contains('\n'));
  EXPECT_EQ(boost::json::parse(event_json(event)),
            boost::json::parse(R"({"step":7,"time_us":1500000,"node":"n1","kind":"log",)"
                               R"("type":"raft","for_us":2000,"by":-3,"text":"a\nb\\xff\""})"));
}

TEST(TraceFilter, keeps_cluster_events_and_hides_hashes_by_default) {
  const auto event = [](EventKind kind, const char* node, int second) {
    return TraceEvent{0, TimePoint(seconds(second)), kind, "", node, {}};
  };
  const TraceFilter filter{{"n2"}, {}, TimePoint(seconds(1)), TimePoint(seconds(2))};
  EXPECT_TRUE(filter.passes(event(EventKind::disk, "n2", 1)));
  EXPECT_TRUE(filter.passes(event(EventKind::fault, "", 2)));
  EXPECT_FALSE(filter.passes(event(EventKind::disk, "n1", 1)));
  EXPECT_FALSE(filter.passes(event(EventKind::disk, "n2", 0)));
  EXPECT_FALSE(filter.passes(event(EventKind::disk, "n2", 3)));
  EXPECT_FALSE(filter.passes(event(EventKind::hash, "", 1)));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
