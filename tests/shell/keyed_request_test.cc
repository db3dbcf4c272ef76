// Responses that real nodes give only at rare moments. tests/e2e/programs/shell_outcome_test has
// the lost replies and failovers.
#include "shell/session/keyed_request.h"

#include <deque>

#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

const std::string kLost;
const std::string kDone = SmallServer::answer(200, R"({"results":[{},{}]})");

std::string top_level(const std::string& error, const std::string& headers = "") {
  return SmallServer::answer(200, R"({"results":[],"error":")" + error + R"("})", headers);
}

// Imports one row at a node that gives these responses to its writes, the last one for ever.
struct KeyedImport {
  explicit KeyedImport(std::deque<std::string> given, bool is_lockstep = true)
      : responses(std::move(given)), world([this, is_lockstep](const SmallServer::Asked& asked) {
          if (asked.line().contains("/db/query")) return SmallServer::answer(401, "");
          if (!asked.line().contains("/db/"))
            return is_lockstep ? SmallServer::answer(401, R"({"code":"UNAUTHORIZED","message":""})",
                                                     "X-Lockstep-Index: 7\r\n")
                               : SmallServer::answer(404, "");
          std::string response = responses.front();
          if (responses.size() > 1) responses.pop_front();
          return response;
        }) {
    world.session.streams.reset();
    output = world.run(".import " + world.folder.write("a.csv", "a\nx\n") + " t");
    for (const SmallServer::Asked& each : world.server.asked()) {
      if (!each.line().contains("/db/execute")) continue;
      const std::size_t at = each.head.find("lockstep-after.7.");
      keys.push_back(at == std::string::npos ? "" : each.head.substr(at, 49));
    }
  }

  std::deque<std::string> responses;
  ShellWorld world;
  std::string output;
  std::vector<std::string> keys;
};

TEST(KeyedRequest, is_repeated_with_its_key_until_it_has_results) {
  const KeyedImport run({kLost, top_level("leadership lost while committing log"),
                         SmallServer::answer(503, "leader not found"),
                         SmallServer::answer(502, "<html>"), kDone});
  EXPECT_EQ(run.output, "1 row inserted\n") << run.world.errors;
  ASSERT_NE(run.keys.at(0), "");
  EXPECT_EQ(run.keys, std::vector(5, run.keys[0]));
}

TEST(KeyedRequest, is_sent_once_to_a_server_that_may_ignore_keys) {
  for (const std::string& response :
       {kLost, top_level("leadership lost while committing log"),
        SmallServer::answer(503, "<html>"), SmallServer::answer(200, "<html>"),
        top_level("leader not found", "X-Lockstep-Outcome: unknown\r\n")}) {
    const KeyedImport run({response}, false);
    EXPECT_EQ(run.keys, std::vector<std::string>{""});
    EXPECT_TRUE(run.world.errors.contains("may or may not take effect; check the table"))
        << run.world.errors;
  }
}

TEST(KeyedRequest, an_expired_key_is_replaced_only_if_no_attempt_is_in_doubt) {
  const std::string expired = top_level("the Idempotency-Key may have expired, so ...");
  const KeyedImport fresh({expired, kDone});
  EXPECT_EQ(fresh.output, "1 row inserted\n");
  EXPECT_NE(fresh.keys.at(0), fresh.keys.at(1));
  const KeyedImport doubted({kLost, expired, kDone});
  EXPECT_EQ(doubted.keys.size(), 2U);
  EXPECT_TRUE(doubted.world.errors.contains("may or may not")) << doubted.world.errors;
}

TEST(KeyedRequest, a_failure_after_a_lost_reply_counts_once_the_key_is_used_up) {
  const std::string cancelled = top_level("the write was cancelled by an operator and rolled back");
  const KeyedImport failed({kLost, cancelled, kDone});
  EXPECT_EQ(failed.keys, std::vector(3, failed.keys.at(0)));
  EXPECT_TRUE(failed.world.errors.contains("nothing was imported")) << failed.world.errors;
  // The first attempt commits just before the key would be used up.
  const KeyedImport overtaken({kLost, cancelled, SmallServer::answer(422, ""), cancelled, kDone});
  EXPECT_EQ(overtaken.output, "1 row inserted\n") << overtaken.world.errors;
}

TEST(KeyedRequest, goes_without_a_key_for_which_the_database_has_no_room) {
  const KeyedImport run(
      {top_level("database or disk is full: it has no room to remember the outcome"), kDone});
  EXPECT_EQ(run.output, "1 row inserted\n");
  EXPECT_EQ(run.keys.at(1), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
