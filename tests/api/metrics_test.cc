// What is counted: histograms, the text of GET /metrics, and GET /debug/vars.
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "api/admin/metrics_text.h"
#include "api/admin/status_warnings.h"
#include "handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

bool has_line(const std::string& text, const std::string& line) {
  return ("\n" + text).find("\n" + line + "\n") != std::string::npos;
}

TEST(Histogram, keeps_what_is_on_a_bound_below_it) {
  Histogram histogram;
  for (const Duration took : std::initializer_list<Duration>{microseconds(1), microseconds(100),
                                                             microseconds(101), seconds(31)})
    histogram.observe(took);
  EXPECT_EQ(histogram.within(0), 2);
  EXPECT_EQ(histogram.within(1), 1);
  EXPECT_EQ(histogram.within(Histogram::kBounds.size() - 1), 0);
  EXPECT_EQ(histogram.count(), 4);
  EXPECT_EQ(histogram.sum(), seconds(31) + microseconds(202));
}

TEST(MetricsText, writes_seconds_exactly) {
  EXPECT_EQ(seconds_text({}), "0");
  EXPECT_EQ(seconds_text(seconds(30)), "30");
  EXPECT_EQ(seconds_text(milliseconds(1500)), "1.5");
  EXPECT_EQ(seconds_text(nanoseconds(1)), "0.000000001");
}

TEST(StatusWarnings, are_found_by_name_at_any_depth) {
  MetricsText out;
  write_status_warnings(out, R"({"new":{"part":{"key_warning":"a"},"error":"","errors":3,"dir":"b"},
                                 "store":{"waits_for":")"
                             "\xff"
                             R"("},"network":{"error":{}}})");
  const std::string text = out.take();
  EXPECT_EQ(text.substr(text.find("gauge\n") + 6),
            "lockstep_status_warning{key=\"new.part.key_warning\"} 1\n"
            "lockstep_status_warning{key=\"new.error\"} 0\n"
            "lockstep_status_warning{key=\"store.waits_for\"} 1\n");
}

TEST(MetricsText, adds_up_buckets_and_escapes_labels) {
  Histogram histogram;
  histogram.observe(microseconds(50));
  histogram.observe(microseconds(200));
  histogram.observe(seconds(60));
  MetricsText out;
  out.family("took", "histogram", "How long.");
  out.sample(histogram, {{"path", "a\"b\\c\nd"}});
  const std::string text = out.take();
  EXPECT_TRUE(text.starts_with("# HELP took How long.\n# TYPE took histogram\n")) << text;
  const std::string label = R"({path="a\"b\\c\nd")";
  EXPECT_TRUE(has_line(text, "took_bucket" + label + R"(,le="0.0001"} 1)")) << text;
  EXPECT_TRUE(has_line(text, "took_bucket" + label + R"(,le="0.00025"} 2)")) << text;
  EXPECT_TRUE(has_line(text, "took_bucket" + label + R"(,le="+Inf"} 3)")) << text;
  EXPECT_TRUE(has_line(text, "took_sum" + label + "} 60.00025")) << text;
  EXPECT_TRUE(has_line(text, "took_count" + label + "} 3")) << text;
}

class MetricsTest : public HandlerTest {};

TEST_F(MetricsTest, count_requests_by_endpoint_and_status) {
  start(Standing::leader);
  EXPECT_EQ(post("/db/execute", R"(["x"])").status, 200);
  EXPECT_EQ(post("/db/execute", R"(["x"])").status, 200);
  EXPECT_EQ(post("/db/execute", "[").status, 400);
  EXPECT_EQ(get("/nowhere").status, 404);
  const Response page = get("/metrics");
  EXPECT_EQ(page.status, 200);
  EXPECT_EQ(header_of(page, "Content-Type"), "text/plain; version=0.0.4; charset=utf-8");
  const auto has = [&](const std::string& line) { return has_line(page.body, line); };
  EXPECT_TRUE(has(R"(lockstep_http_requests_total{endpoint="/db/execute",code="200"} 2)"))
      << page.body;
  EXPECT_TRUE(has(R"(lockstep_http_requests_total{endpoint="/db/execute",code="400"} 1)"));
  EXPECT_TRUE(has(R"(lockstep_http_requests_total{endpoint="none",code="404"} 1)"));
  EXPECT_TRUE(has(R"(lockstep_http_request_seconds_count{endpoint="/db/execute"} 3)"));
  EXPECT_EQ(send("POST", "/metrics")->status, 405);
}

TEST_F(MetricsTest, say_how_the_node_is) {
  start(Standing::follower);
  script_.status.term = Term{7};
  script_.status.commit = LogIndex{12};
  script_.status.ready = true;
  script_.status.snapshots = 3;
  const std::string text = get("/metrics").body;
  EXPECT_TRUE(has_line(text, "lockstep_raft_term 7")) << text;
  EXPECT_TRUE(has_line(text, "lockstep_raft_commit_index 12"));
  EXPECT_TRUE(has_line(text, "lockstep_ready 1"));
  EXPECT_TRUE(has_line(text, "lockstep_snapshots_total 3"));
}

TEST_F(MetricsTest, call_them_as_rqlite_does_in_debug_vars) {
  start(Standing::follower);
  reply_once(done_elsewhere());
  EXPECT_EQ(post("/db/execute", R"(["x"])").status, 200);
  EXPECT_EQ(get("/readyz").status, 200);
  script_.status.snapshots = 2;
  script_.status.joins = {.asked = 3, .known = 2, .moved = 1};
  const auto all = boost::json::parse(get("/debug/vars").body);
  EXPECT_EQ(all.at("http").at("executions"), 1);
  EXPECT_EQ(all.at("http").at("queries"), 0);
  EXPECT_EQ(all.at("http").at("num_readyz"), 1);
  EXPECT_EQ(all.at("proxy").at("remote_executions"), 1);
  EXPECT_EQ(all.at("store").at("num_snapshots"), 2);
  EXPECT_EQ(all.at("snapshot").at("snapshots_reaped"), 1);
  EXPECT_EQ(all.at("cluster").at("num_join_req"), 3);
  EXPECT_EQ(
      get("/debug/vars?key=store").body,
      "{\n\"store\": {\"num_backups\":0,\"num_boots\":0,\"num_ignored_joins\":2,\"num_joins\":1,"
      "\"num_loads\":0,\"num_removed_before_joins\":1,\"num_restores\":0,"
      "\"num_restores_start\":0,\"num_restores_start_skipped\":0,\"num_snapshots\":2}\n}\n");
  EXPECT_EQ(get("/debug/vars?key=sto").body, "{\n\n}\n");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
