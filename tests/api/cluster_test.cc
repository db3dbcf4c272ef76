// Status pages: /status, /nodes, /leader, /remove and /readyz.
#include "api/admin/cluster.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "api/admin/status_json.h"
#include "api/db/statements.h"
#include "api/json/json_object.h"
#include "fake_node.h"
#include "sql/fingerprint.h"

namespace lockstep::api {
namespace THIS_FILE {

class ClusterTest : public testing::Test {
 protected:
  void start(Standing standing) {
    node_ = make_fake_node(standing, script_, clock_);
    HandlerOptions options;
    options.version = "9";
    options.http_adv_addr = "h1:4001";
    options.turns = &turns_;
    options.host_status = [] {
      return std::vector<std::pair<std::string, std::string>>{{"os", R"({"pid":7})"}};
    };
    options.store_status = {{"trailing_logs", "10240"}};
    handler_ = std::make_unique<Handler>(*node_, clock_, options);
  }
  Response send(std::string method, std::string target, std::string body = {}) {
    auto slot = std::make_shared<std::optional<Response>>();
    handler_->handle({std::move(method), std::move(target), {}, std::move(body)},
                     Responder([slot](Response response) { *slot = std::move(response); }));
    while (!*slot && turns_.run_next()) {
    }
    return slot->value();
  }
  std::string get(std::string target) { return send("GET", std::move(target)).body; }

  ManualClock clock_;
  ManualTurns turns_{clock_};
  Script script_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<Handler> handler_;
};

TEST_F(ClusterTest, status_has_what_clients_look_for) {
  start(Standing::follower);
  script_.status.commit = {9};
  script_.status.applied = {7};
  script_.status.last_index = {10};
  script_.status.durable = {6};
  script_.status.wal_bytes = 4096;
  script_.status.temp_bytes = 8192;
  script_.status.temp_bytes_most = 12288;
  script_.status.voter = true;
  script_.status.pages = 375;
  const std::string body = get("/status");
  const auto json = boost::json::parse(body);
  EXPECT_EQ(json.at("store").at("leader").at("node_id"), "n2");
  EXPECT_EQ(json.at("store").at("leader").at("addr"), "h2:4002");
  EXPECT_EQ(json.at("store").at("raft").at("state"), "Follower");
  EXPECT_EQ(json.at("store").at("raft").at("voter"), true);
  EXPECT_EQ(json.at("store").at("raft").at("fsm_pending"), 2);
  EXPECT_EQ(json.at("store").at("raft").at("num_peers"), 2);
  EXPECT_EQ(json.at("store").at("raft").at("last_snapshot_index"), 6);
  EXPECT_EQ(json.at("store").at("raft").at("durable_index"), 6);
  const auto& sqlite = json.at("store").at("sqlite3");
  EXPECT_EQ(sqlite.at("wal_size"), 4096);
  EXPECT_EQ(sqlite.at("db_size"), 1'536'000);
  EXPECT_EQ(sqlite.at("db_size_friendly"), "1.5 MB");
  EXPECT_EQ(sqlite.at("pragmas").at("ro").at("wal_autocheckpoint"), "1000");
  EXPECT_EQ(json.at("extensions").at("names"), boost::json::array());
  EXPECT_EQ(sqlite.at("temp_size"), 8192);
  EXPECT_EQ(sqlite.at("temp_size_most"), 12288);
  EXPECT_EQ(sqlite.at("version").as_string(), sql::sqlite_build().version.c_str());
  EXPECT_EQ(sqlite.at("package").as_string(), sql::sqlite_build().package.c_str());
  EXPECT_EQ(sqlite.at("source_id").as_string(), sql::sqlite_build().source_id.c_str());
  EXPECT_EQ(sqlite.at("fingerprint").as_string(), sql::sqlite_build().fingerprint.c_str());
  EXPECT_EQ(sqlite.at("compile_options").as_array().size(), sql::sqlite_build().options.size());
  EXPECT_EQ(json.at("store").at("disk_full"), false);
  EXPECT_EQ(json.at("store").at("trailing_logs"), 10240);
  EXPECT_EQ(json.at("store").at("fsm_index"), 7);
  EXPECT_EQ(json.at("store").at("db_applied_index"), 7);
  EXPECT_EQ(json.at("store").at("nodes").as_array().size(), 3u);
  EXPECT_EQ(json.at("build").at("version"), "9");
  EXPECT_EQ(json.at("os").at("pid"), 7);
  EXPECT_EQ(json.at("node").at("start_time"), "2023-11-14T22:13:20Z");
  EXPECT_EQ(boost::json::parse(get("/status?pretty")), json);
  EXPECT_EQ(get("/status?key=store.raft.state"), "\"Follower\"");
  EXPECT_EQ(get("/status?key=os&pretty"), R"({"pid":7})");
  EXPECT_EQ(get("/status?key=nothing.here"), "{}");
}

TEST_F(ClusterTest, status_lists_the_members_whose_free_space_is_known) {
  start(Standing::follower);
  script_.status.members[1].disk_free_bytes = 20'600;
  EXPECT_EQ(get("/status?key=store.disks"), R"([{"id":"n2","free_bytes":20600}])");
}

TEST_F(ClusterTest, a_follower_forwards_a_request_for_the_status_of_the_leader) {
  start(Standing::follower);
  wire::ForwardReply reply;
  reply.status = 200;
  reply.body = "\"n2\"";
  script_.replies.emplace_back(std::move(reply));
  EXPECT_EQ(get("/status?leader&key=store.node_id"), "\"n2\"");
}

TEST_F(ClusterTest, hash_of_now_or_of_an_index) {
  start(Standing::follower);
  script_.status.comparison = {
      .newest = {{7}, 0xab}, .mark = {{4}, 0xcd}, .compared = {6}, .result = "equal", .rounds = 3};
  script_.hash_result = wire::HashPoint{{7}, 0xab};
  EXPECT_EQ(get("/db/hash"), R"({"node_id":"n1","index":7,"hash":"00000000000000ab",)"
                             R"("mark":{"index":4,"hash":"00000000000000cd"}})");
  EXPECT_EQ(send("GET", "/db/hash?index=7&timeout=5s").status, 200u);
  EXPECT_EQ(script_.calls, (std::vector<std::string>{"hash", "hash 7 1"}));
  script_.hash_result = fail(Errc::not_found, "no batch ended there");
  EXPECT_EQ(send("GET", "/db/hash?index=6").status, 404u);
  EXPECT_EQ(get("/db/hash?index=6"), "no batch ended there\n");
  script_.hash_result = fail(Errc::timeout, "not applied in time");
  EXPECT_EQ(send("GET", "/db/hash?index=9").status, 503u);
  EXPECT_EQ(send("POST", "/db/hash").status, 405u);
  EXPECT_EQ(get("/status?key=store.comparison"),
            R"({"applied_index":7,"compared_index":6,"hash":"00000000000000ab",)"
            R"("result":"equal","rounds":3})");
}

TEST_F(ClusterTest, nodes_in_both_shapes) {
  start(Standing::follower);
  script_.status.members[1].version = "8";
  script_.status.members[2].reachable = false;
  script_.status.members.push_back({{NodeId{"n4"}, "h4:4002", false}, "", true});
  const std::string one =
      R"({"id":"n1","api_addr":"http://h1:4001","addr":"h1:4002","version":"9","voter":true,)"
      R"("reachable":true,"leader":false,"time":0,"time_s":"0s"})";
  const std::string two =
      R"({"id":"n2","api_addr":"http://h2:4001","addr":"h2:4002","version":"8","voter":true,)"
      R"("reachable":true,"leader":true)";
  const std::string asked = R"(,"time":0.00025,"time_s":"250µs"})";
  const std::string three =
      R"({"id":"n3","addr":"h3:4002","version":"","voter":true,"reachable":false,"leader":false,)"
      R"("error":"timeout waiting for node to respond"})";
  EXPECT_EQ(get("/nodes"), "{\"n1\":" + one + ",\"n2\":" + two + asked + ",\"n3\":" + three + "}");
  EXPECT_EQ(get("/nodes?ver=2"), "{\"nodes\":[" + one + "," + two + asked + "," + three + "]}");
  EXPECT_NE(get("/nodes?nonvoters").find("\"n4\""), std::string::npos);
  EXPECT_EQ(get("/leader"), two + "}");
}

TEST_F(ClusterTest, settings) {
  start(Standing::leader);
  script_.status.settings =
      node::ClusterSettings{.version = 2, .foreign_keys = true, .concurrent_transactions = true};
  script_.status.versions = {1, 3};
  EXPECT_EQ(send("GET", "/settings").body,
            R"({"agrees":true,"check_vectors":false,"cluster_version":2,)"
            R"("concurrent_transactions":true,"differs":"",)"
            R"("fingerprint":"0000000000000000","foreign_keys":true,"max_cluster_version":3,)"
            R"("min_cluster_version":1,"preferred_leaders":[],"stream_foreign_keys":false})");
  script_.status.settings.reset();
  script_.status.differs = "why";
  EXPECT_EQ(send("GET", "/settings").body,
            R"({"agrees":false,"differs":"why","max_cluster_version":3,"min_cluster_version":1})");
  EXPECT_EQ(send("POST", "/settings", R"({"foreign_keys":true})").status, 200u);
  EXPECT_EQ(script_.calls, std::vector<std::string>{"foreign keys on"});
  EXPECT_EQ(send("POST", "/settings", R"({"foreign_keys":false})").status, 200u);
  EXPECT_EQ(script_.calls.back(), "foreign keys off");
  for (const char* body :
       {"", "{}", "[true]", R"({"foreign_keys":1})", R"({"foreign_keys":true,"more":1})"})
    EXPECT_EQ(send("POST", "/settings", body).status, 400u) << body;
  script_.membership_result = fail(Errc::refused, "not now");
  const auto refused = send("POST", "/settings", R"({"foreign_keys":true})");
  EXPECT_EQ(refused.status, 503u);
  EXPECT_EQ(refused.body, "not now\n");
}

TEST_F(ClusterTest, settings_of_streams_change_one_at_a_time) {
  start(Standing::leader);
  for (const char* body : {R"({"concurrent_transactions":1})", R"({"stream_foreign_keys":"on"})",
                           R"({"concurrent_transactions":true,"stream_foreign_keys":true})"})
    EXPECT_EQ(send("POST", "/settings", body).status, 400U) << body;
  EXPECT_EQ(send("POST", "/settings", R"({"concurrent_transactions":true})").status, 200U);
  EXPECT_EQ(send("POST", "/settings", R"({"stream_foreign_keys":false})").status, 200U);
  EXPECT_EQ(script_.calls,
            (std::vector<std::string>{"concurrent transactions on", "stream foreign keys off"}));
}

TEST_F(ClusterTest, settings_raise_the_cluster_version) {
  start(Standing::leader);
  for (const char* value :
       {"0", "-1", "1.5", "\"2\"", "true", "4294967296", R"(2,"foreign_keys":true)"}) {
    const std::string body = std::string(R"({"cluster_version":)") + value + "}";
    EXPECT_EQ(send("POST", "/settings", body).status, 400u) << body;
  }
  EXPECT_EQ(send("POST", "/settings", R"({"cluster_version":2})").status, 200u);
  EXPECT_EQ(script_.calls, std::vector<std::string>{"version 2"});
  script_.membership_result = fail(Errc::invalid, "node n2 supports only version 1");
  EXPECT_EQ(send("POST", "/settings", R"({"cluster_version":2})").status, 409u);
}

TEST_F(ClusterTest, remove) {
  start(Standing::leader);
  EXPECT_EQ(send("DELETE", "/remove", R"({"id":"n9"})").status, 200u);
  EXPECT_EQ(script_.calls, std::vector<std::string>{"remove n9"}) << "the node knows, or asks";
  script_.calls.clear();
  const auto response = send("DELETE", "/remove", R"({"id":"n2"})");
  EXPECT_EQ(response.status, 200u);
  EXPECT_EQ(response.body, "");
  EXPECT_EQ(script_.calls, std::vector<std::string>{"remove n2"});
  EXPECT_EQ(send("DELETE", "/remove", R"({"id":"n2","force":true})").status, 200u);
  EXPECT_EQ(script_.calls.back(), "remove n2 by force");
  script_.membership_result = fail(Errc::refused, "no majority would be left");
  const auto refused = send("DELETE", "/remove", R"({"id":"n2"})");
  EXPECT_EQ(refused.status, 409u);
  EXPECT_EQ(refused.body, "no majority would be left\n");
  script_.membership_result = fail(Errc::invalid, "the change would leave no voter");
  EXPECT_EQ(send("DELETE", "/remove", R"({"id":"n2"})").status, 500u);
  for (const char* body : {"", "[]", "{}", R"({"id":1})", R"({"id":"a","x":"b"})", R"({"x":"a"})",
                           R"({"id":"a","force":1})", R"({"id":"a","force":true,"x":1})"}) {
    EXPECT_EQ(send("DELETE", "/remove", body).status, 400u) << body;
  }
}

TEST_F(ClusterTest, readyz_says_what_rqlite_says) {
  start(Standing::follower);
  node::Answer row;
  row.result.statements.push_back(
      {.outcome = sql::Rows{{sql::Column{"1"}}, {std::int64_t{1}}}, .time = {}});
  script_.answers.push_back(row);
  EXPECT_EQ(get("/readyz"), "[+]node ok\n[+]leader ok\n[+]store ok\n[+]db ok");
  script_.answers.push_back(row);  // of the linearizable read
  script_.answers.push_back(row);
  script_.calls.clear();
  EXPECT_EQ(get("/readyz?sync"), "[+]node ok\n[+]leader ok\n[+]store ok\n[+]sync ok\n[+]db ok");
  EXPECT_EQ(script_.calls, (std::vector<std::string>{"read linearizable 30000", "read none"}));
  script_.answers.push_back(fail(Errc::busy, "too many reads"));
  EXPECT_EQ(get("/readyz"),
            "[+]node ok\n[+]leader ok\n[+]store ok\n[+]db not ok: (too many reads, [])");
  script_.calls.clear();
  script_.answers.push_back(fail(Errc::timeout, "index 4: timeout waiting for fsm"));
  const auto late = send("GET", "/readyz?sync&timeout=120ms");
  EXPECT_EQ(late.status, 503u);
  EXPECT_EQ(late.body,
            "[+]node ok\n[+]leader ok\n[+]store ok\n[+]sync index 4: timeout waiting for fsm");
  EXPECT_EQ(script_.calls, std::vector<std::string>{"read linearizable 120"});
  script_.status.ready = false;
  EXPECT_EQ(get("/readyz"), "[+]node ok\n[+]leader ok\n[+]store not ready");
  script_.status.members[1].reachable = false;
  EXPECT_EQ(get("/readyz"),
            "[+]node ok\n[+]leader not contactable: timeout waiting for node to respond");
}

// Of two nodes the leader resigns while the other one starts again, and may be found just then.
TEST_F(ClusterTest, readyz_waits_where_the_leader_is_lost_again) {
  start(Standing::follower);
  script_.answers.push_back(node::Answer{});
  const auto known = script_.status.leader;
  script_.status.ready = false;
  turns_.at(clock_.now() + milliseconds(100), [this] { script_.status.leader.reset(); });
  turns_.at(clock_.now() + milliseconds(800), [this, known] {
    script_.status.leader = known;
    script_.status.ready = true;
  });
  EXPECT_TRUE(get("/readyz").starts_with("[+]node ok\n[+]leader ok\n[+]store ok\n"));
}

TEST_F(ClusterTest, readyz_without_a_leader) {
  start(Standing::leaderless);
  const auto response = send("GET", "/readyz");
  EXPECT_EQ(response.status, 503u);
  EXPECT_EQ(response.body, "[+]node ok\n[+]leader does not exist");
  const auto alive = send("GET", "/readyz?noleader");
  EXPECT_EQ(alive.status, 200u);
  EXPECT_EQ(alive.body, "[+]node ok");
}

TEST(SelectJson, follows_the_path) {
  const std::string json = R"({ "a" : {"b":[1,{"x":"}"}], "c\"":2} , "d":"s,\"}" })";
  EXPECT_EQ(select_json(json, "a.b"), R"([1,{"x":"}"}])");
  EXPECT_EQ(select_json(json, "d"), R"("s,\"}")");
  EXPECT_EQ(select_json(json, "d.more"), R"("s,\"}")");
  EXPECT_EQ(select_json(json, "a.x"), "{}");
  EXPECT_EQ(select_json(json, "a.c\""), "2");
  EXPECT_EQ(select_json("{}", "a"), "{}");
}

TEST(Freshness, strict_bounds_the_lag) {
  const Contact contact{.leads = false, .age = seconds(1), .lag = seconds(3)};
  EXPECT_TRUE(is_fresh(contact, seconds(3), true));
  EXPECT_FALSE(is_fresh({.leads = false, .age = seconds(1), .lag = {}}, seconds(3), true));
  EXPECT_TRUE(is_fresh(contact, seconds(2), false));
  EXPECT_FALSE(is_fresh(contact, seconds(2), true));
  EXPECT_TRUE(is_fresh(contact, Duration::zero(), true));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
