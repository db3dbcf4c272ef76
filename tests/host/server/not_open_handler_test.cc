// What a node that is not open tells whom: with users, strangers learn that it lives, and no more.
#include "api/life/not_open_handler.h"

#include <gtest/gtest.h>

#include <fstream>
#include <optional>
#include <utility>

#include "host/auth/authenticator.h"
#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

class NotOpenHandlerTest : public testing::Test {
 protected:
  void judge(const std::string& users) {
    const std::string path = folder_.path() + "/users.json";
    std::ofstream(path) << users;
    auto opened = Authenticator::open(loop_, log_, path, {});
    ASSERT_TRUE(opened) << opened.error().text;
    users_ = *std::move(opened);
  }
  api::Response ask(const std::string& method, const std::string& target,
                    bool is_stopping = false) {
    api::HandlerOptions options;
    options.access = users_.get();
    std::optional<api::Response> answer;
    api::NotOpenHandler(options, "secret:4002")
        .handle({.method = method, .target = target, .headers = {}, .body = {}},
                api::Responder([&answer](api::Response response) { answer = std::move(response); }),
                "torn log", is_stopping);
    EXPECT_TRUE(answer) << target;
    return answer.value_or(api::Response{});
  }

  Loop loop_;
  RecordingLog log_;
  TemporaryFolder folder_;
  std::unique_ptr<Authenticator> users_;
};

TEST_F(NotOpenHandlerTest, says_where_it_is_and_what_is_wrong) {
  EXPECT_NE(ask("GET", "/status").body.find("secret:4002"), std::string::npos);
  EXPECT_EQ(ask("POST", "/db/execute").status, 503u);
  EXPECT_NE(ask("POST", "/db/execute").body.find("torn log"), std::string::npos);
}

TEST_F(NotOpenHandlerTest, strangers_learn_nothing) {
  judge("[]");
  for (const char* target : {"/status", "/status?timeout=bad", "/status?%zz", "/status?level=%zz",
                             "/db/execute", "/db/execute?timeout=bad", "/nodes?timeout=bad"})
    EXPECT_EQ(ask("GET", target).status, 401u) << target;
  for (const auto& [method, target] :
       {std::pair("OPTIONS", "/db/execute"), std::pair("GET", "/nowhere"), std::pair("GET", "/"),
        std::pair("GET", "/%zz"), std::pair("OPTIONS", "/status")}) {
    const api::Response answer = ask(method, target);
    EXPECT_EQ(answer.status, 503u) << method << ' ' << target;
    EXPECT_EQ(answer.body, "store not open\n") << method << ' ' << target;
  }
  EXPECT_EQ(ask("GET", "/readyz?noleader").status, 200u);
  EXPECT_EQ(ask("GET", "/health").status, 200u);
  EXPECT_TRUE(ask("GET", "/dump").body.starts_with("error: this is not a dump"));
}

TEST_F(NotOpenHandlerTest, health_fails_during_a_stop_but_the_liveness_probe_does_not) {
  EXPECT_EQ(ask("GET", "/health", true).status, 503U);
  EXPECT_EQ(ask("HEAD", "/health", true).status, 503U);
  EXPECT_EQ(ask("GET", "/readyz?noleader", true).status, 200U);
}

TEST_F(NotOpenHandlerTest, who_may_is_told) {
  judge(R"([{"username": "*", "perms": ["status"]}])");
  EXPECT_NE(ask("GET", "/status").body.find("secret:4002"), std::string::npos);
  EXPECT_EQ(ask("POST", "/db/execute").status, 401u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
