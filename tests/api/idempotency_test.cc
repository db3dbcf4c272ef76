// The header Idempotency-Key: where it goes, and what comes back.
#include "handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

class Idempotency : public HandlerTest {
 protected:
  Response post_with_key(const std::string& target, std::string key) {
    return send("POST", target, R"(["A"])", {{"idempotency-key", std::move(key)}}).value();
  }
};

TEST_F(Idempotency, the_key_travels_in_the_command) {
  start(Standing::leader);
  EXPECT_EQ(post_with_key("/db/execute", "a").body, kOneRow);
  EXPECT_EQ(script_.commands.back().key, "a");
  EXPECT_EQ(post("/db/execute", R"(["A"])").body, kOneRow);
  EXPECT_EQ(script_.commands.back().key, "");
  post_with_key("/db/query", "a");
  EXPECT_EQ(script_.commands.back().key, "");
}

TEST_F(Idempotency, what_only_reads_goes_through_the_log_too) {
  start(Standing::leader);
  post_with_key("/db/request?level=none", "a");
  EXPECT_EQ(script_.calls, Strings{"write"});
}

TEST_F(Idempotency, bad_keys_are_refused) {
  start(Standing::leader);
  for (const char* target : {"/db/execute", "/db/request"}) {
    EXPECT_EQ(post_with_key(target, "").status, 400u);
    EXPECT_EQ(post_with_key(target, std::string(256, 'k')).body,
              "an Idempotency-Key must be 1 to 255 bytes long\n");
    const Headers two = {{"idempotency-key", "a"}, {"idempotency-key", "a"}};
    EXPECT_EQ(send("POST", target, R"(["A"])", two)->body,
              "the request has more than one Idempotency-Key header\n");
  }
  EXPECT_TRUE(script_.calls.empty());
  EXPECT_EQ(post_with_key("/db/execute", std::string(255, 'k')).status, 200u);
}

TEST_F(Idempotency, another_request_under_the_key_is_422) {
  start(Standing::leader);
  node::Answer taken;
  taken.result.error = "taken";
  taken.result.key_taken = true;
  script_.answers.emplace_back(std::move(taken));
  const Response response = post_with_key("/db/execute", "a");
  EXPECT_EQ(response.status, 422u);
  EXPECT_EQ(response.body, "taken\n");
}

TEST_F(Idempotency, a_follower_passes_it_on) {
  start(Standing::follower);
  reply_once(done_elsewhere());
  EXPECT_EQ(post_with_key("/db/execute", "a").body, "{}");
  EXPECT_EQ(script_.calls, Strings{"forward POST /db/execute"});
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
