// Who may do what: the file of users, and each permission at each endpoint.
#include "api/auth/users.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <vector>

#include "api/request/access.h"
#include "api/request/routes.h"

namespace lockstep::api {
namespace THIS_FILE {

using enum Users::Judgement;

Users users_of(std::string_view json) {
  auto users = Users::parse(json);
  EXPECT_TRUE(users) << users.error().text;
  return users ? *std::move(users) : Users();
}

std::string trouble_of(std::string_view json) {
  const auto users = Users::parse(json);
  return users ? "none" : users.error().text;
}

Rule rule_for(std::string method, std::string target) {
  return rule_of(Request{std::move(method), std::move(target), {}, {}});
}

constexpr std::array kPermissions{
    "execute", "query", "load", "backup", "snapshot",       "remove",           "leader-ops",
    "status",  "ready", "ui",   "join",   "join-read-only", "join-read-replica"};

struct Place {
  const char* method;
  const char* target;
  std::vector<std::string_view> any_of;  // each alone is enough; none: no permission is needed
};
const std::vector<Place> kPlaces{
    {"POST", "/db/execute?timings", {"execute"}},
    {"GET", "/db/query?q=SELECT%201", {"query"}},
    {"POST", "/db/query", {"query"}},
    {"GET", "/db/sql", {"query"}},
    {"GET", "/db/backup?noleader", {"backup"}},
    {"GET", "/dump", {"backup"}},
    {"POST", "/db/load", {"load"}},
    {"POST", "/boot", {"load"}},
    {"POST", "/snapshot", {"snapshot"}},
    {"POST", "/reap", {"snapshot"}},
    {"DELETE", "/remove", {"remove"}},
    {"GET", "/leader", {"leader-ops"}},
    {"POST", "/leader", {"leader-ops"}},
    {"GET", "/nodes", {"status"}},
    {"GET", "/licenses", {"status"}},
    {"GET", "/debug/vars", {"status"}},
    {"GET", "/debug/pprof/profile", {"status"}},
    {"GET", "/readyz", {"ready"}},
    {"GET", "/readyz?sync", {"ready"}},
    {"GET", "/console/", {"ui"}},
    // What rqlite does not have, or not so.
    {"GET", "/status", {"status", "join", "join-read-only", "join-read-replica"}},
    {"GET", "/metrics", {"status"}},
    {"GET", "/replication", {"status"}},
    {"GET", "/db/hash", {"status"}},
    {"GET", "/db/changes", {"query"}},
    {"GET", "/settings", {"status"}},
    {"POST", "/settings", {"leader-ops"}},
    // Parameters that are no good open nothing.
    {"GET", "/status?timeout=bad", {"status", "join", "join-read-only", "join-read-replica"}},
    {"GET", "/status?%zz", {"status", "join", "join-read-only", "join-read-replica"}},
    {"POST", "/db/execute?timeout=bad", {"execute"}},
    {"POST", "/settings?timeout=bad", {"leader-ops"}},
    {"GET", "/readyz?noleader", {}},
    {"GET", "/", {}},
    {"POST", "/", {"query"}},
    {"GET", "/nowhere", {}},
    {"OPTIONS", "/db/execute", {}},
};

TEST(Users, each_permission_opens_its_endpoints_and_no_other) {
  for (const char* permission : kPermissions) {
    const Users users = users_of(R"([{"username":"u","password":"p","perms":[")" +
                                 std::string(permission) + R"("]}])");
    for (const Place& place : kPlaces) {
      const bool expected =
          place.any_of.empty() || std::ranges::find(place.any_of, permission) != place.any_of.end();
      const Rule rule = rule_for(place.method, place.target);
      EXPECT_EQ(users.judge(rule, Login{"u", "p"}), expected ? allowed : denied)
          << permission << " at " << place.method << ' ' << place.target;
      EXPECT_EQ(users.judge(rule, std::nullopt), place.any_of.empty() ? allowed : denied)
          << "nobody at " << place.method << ' ' << place.target;
    }
  }
}

TEST(Users, mixed_requests_need_both_permissions) {
  const Users users = users_of(R"([
    {"username":"reader","password":"r","perms":["query"]},
    {"username":"writer","password":"w","perms":["execute"]},
    {"username":"both","password":"b","perms":["query","execute"]},
    {"username":"admin","password":"a","perms":["all"]}])");
  const Rule mixed = rule_for("POST", "/db/request");
  EXPECT_EQ(users.judge(mixed, Login{"reader", "r"}), denied);
  EXPECT_EQ(users.judge(mixed, Login{"writer", "w"}), denied);
  EXPECT_EQ(users.judge(mixed, Login{"both", "b"}), allowed);
  EXPECT_EQ(users.judge(mixed, Login{"admin", "a"}), allowed);
  for (const Place& place : kPlaces)
    EXPECT_EQ(users.judge(rule_for(place.method, place.target), Login{"admin", "a"}), allowed);
}

TEST(Users, every_endpoint_has_a_rule) {
  // These routes only redirect, or tell a libSQL client that the node is there and what it speaks.
  for (const Route& route : all_routes()) {
    const bool is_public = route.path == "/" || route.path == "/v1" || route.path == "/v2" ||
                           route.path == "/v3" || route.path == "/health" ||
                           route.path == "/version";
    EXPECT_EQ(route.needs == Permissions{}, is_public) << route.path;
  }
}

TEST(Users, what_everybody_may_needs_no_name_and_adds_up) {
  const Users users = users_of(R"([
    {"username":"*","perms":["query","ready"]},
    {"username":"writer","password":"w","perms":["execute"]}])");
  const Rule query = rule_for("POST", "/db/query");
  EXPECT_EQ(users.judge(query, std::nullopt), allowed);
  EXPECT_EQ(users.judge(query, Login{"writer", "wrong"}), allowed);
  EXPECT_EQ(users.judge(query, Login{"stranger", "x"}), allowed);
  const Rule mixed = rule_for("POST", "/db/request");
  EXPECT_EQ(users.judge(mixed, std::nullopt), denied);
  EXPECT_EQ(users.judge(mixed, Login{"writer", "w"}), allowed);
  EXPECT_EQ(users.judge(mixed, Login{"*", ""}), denied);
}

TEST(Users, passwords_fit_exactly) {
  const Users users = users_of(R"([{"username":"bob","password":"secret","perms":["all"]}])");
  const Rule rule = rule_for("GET", "/status");
  EXPECT_EQ(users.judge(rule, Login{"bob", "secret"}), allowed);
  for (const char* wrong : {"", "s", "secre", "secret ", "secretsecret", "Secret", "secreu"})
    EXPECT_EQ(users.judge(rule, Login{"bob", wrong}), denied) << wrong;
  EXPECT_EQ(users.judge(rule, Login{"Bob", "secret"}), denied);
  EXPECT_EQ(users.judge(rule, Login{"", "secret"}), denied);
}

const std::string kBcrypt = "$2y$05$" + std::string(53, 'b');

TEST(Users, hashes_are_for_the_host_to_compare) {
  const Users users = users_of(R"([{"username":"bob","password":")" + kBcrypt +
                               R"(","perms":["query"]},
                                   {"username":"eve","password":"plain","perms":["query"]}])");
  const Rule rule = rule_for("POST", "/db/query");
  EXPECT_EQ(users.judge(rule, Login{"bob", "x"}), depends);
  EXPECT_EQ(users.judge(rule, Login{"bob", kBcrypt}), depends);
  EXPECT_EQ(users.judge(rule, Login{"bob", std::string(kPasswordBytesMax + 1, 'x')}), denied);
  EXPECT_EQ(users.judge(rule, Login{"eve", "plain"}), allowed);
  // It takes as long to refuse who is nobody.
  EXPECT_EQ(users.judge(rule, Login{"nobody", "x"}), depends);
  EXPECT_EQ(users.hash_for("nobody"), kBcrypt);
  EXPECT_FALSE(users.may(rule, "nobody"));
  EXPECT_TRUE(users.may(rule, "bob"));
  EXPECT_FALSE(users.may(rule_for("POST", "/db/execute"), "bob"));
}

TEST(Users, hashes_of_all_good_kinds_are_known) {
  for (const std::string& hash :
       {kBcrypt, "$2a$10$" + std::string(53, '/'), "$2b$12$" + std::string(53, 'Z'),
        "$y$j9T$F5Jx5fExrKuPp53xLKQ..1$" + std::string(43, '.'),
        "$7$CU..../....2Q9obwLhin8qvQl6sisAO/$" + std::string(43, '9'),
        "$5$salt$" + std::string(43, 'a'), "$6$rounds=5000$salt$" + std::string(86, 'a')}) {
    const Users users = users_of(R"([{"username":"u","password":")" + hash + R"("}])");
    ASSERT_NE(users.find("u"), nullptr);
    EXPECT_TRUE(users.find("u")->hashed) << hash;
  }
  for (const char* plain : {"$", "$$", "$6", "$ $", "$$6$", "a$6$b", "$no end"})
    EXPECT_FALSE(users_of(R"([{"username":"u","password":")" + std::string(plain) + R"("}])")
                     .find("u")
                     ->hashed)
        << plain;
}

TEST(Users, mistakes_are_named_in_one_line) {
  const std::pair<std::string, const char*> kMistakes[] = {
      {"", "invalid JSON: "},
      {"[", "invalid JSON: "},
      {"[] []", "invalid JSON: "},
      {"{}", "must be an array of users"},
      {"[1]", "entry 1: must be an object"},
      {R"([{"password":"x"}])", "entry 1: \"username\" is missing or empty"},
      {R"([{"username":"","password":"x"}])", "entry 1: \"username\" is missing or empty"},
      {R"([{"username":5}])", "entry 1: \"username\" must be a string"},
      {R"([{"username":"a\nb","password":"x"}])", "entry 1: the username has control characters"},
      {R"([{"username":"a:b","password":"x"}])", "entry 1: the username has a colon"},
      {R"([{"username":"a","password":"x"},{"username":"b"}])",
       "user \"b\": \"password\" is missing or empty"},
      {R"([{"username":"a","password":""}])", "user \"a\": \"password\" is missing or empty"},
      {R"([{"username":"a","password":null}])", "entry 1: \"password\" must be a string"},
      {R"([{"username":"a","password":"x\u0000y"}])", "user \"a\": the password has a zero byte"},
      {R"([{"username":"a","password":"x"},{"username":"a","password":"y"}])",
       "user \"a\" is listed twice"},
      {R"([{"username":"*"},{"username":"*"}])", "user \"*\" is listed twice"},
      {R"([{"username":"a","password":"x","perms":"all"}])", "entry 1: \"perms\" must be an array"},
      {R"([{"username":"a","password":"x","perms":[["all"]]}])",
       "entry 1: \"perms\" must be an array"},
      {R"([{"username":"a","password":"x","perms":["exceute"]}])",
       "entry 1: unknown permission \"exceute\""},
      {R"([{"username":"a","password":"x","permissions":[]}])",
       "entry 1: unknown key \"permissions\""},
      {R"([{"username":"a","password":"$apr1$salt$abcdefghijklmnopqrstuv"}])",
       "user \"a\": the password looks like an unsupported kind of hash"},
      {R"([{"username":"a","password":"$2y$05$short"}])",
       "user \"a\": the password hash has the wrong length"},
      {R"([{"username":"a","password":"$2b$31$)" + std::string(53, 'a') + R"("}])",
       "user \"a\": the bcrypt cost of the password hash must be from 04 to 16"},
      {R"([{"username":"a","password":"$2b$1"}])",
       "user \"a\": the bcrypt cost of the password hash must be from 04 to 16"},
  };
  for (const auto& [json, expected] : kMistakes) {
    const std::string trouble = trouble_of(json);
    EXPECT_TRUE(trouble.starts_with(expected)) << json << ": " << trouble;
    EXPECT_EQ(trouble.find('\n'), std::string::npos) << trouble;
  }
}

TEST(Users, deep_and_large_files_are_bounded_work) {
  EXPECT_TRUE(trouble_of(std::string(100'000, '[')).starts_with("invalid JSON: "));
  const std::string long_text(100'000, 'x');
  EXPECT_LT(trouble_of(R"([{")" + long_text + R"(":1}])").size(), 300u);
  EXPECT_LT(
      trouble_of(R"([{"username":"a","password":"x","perms":[")" + long_text + R"("]}])").size(),
      300u);
  EXPECT_EQ(trouble_of(R"([{"username":")" + long_text + R"("}])"),
            "entry 1: the username is longer than 256 bytes");
  EXPECT_EQ(
      trouble_of(R"([{"username":"a","password":")" + long_text + R"("}])"),
      "user \"a\": the password is longer than " + std::to_string(kPasswordBytesMax) + " bytes");
  std::string many = "[";
  for (int i = 0; i < 10'000; ++i)
    many += (i > 0 ? "," : "") + (R"({"username":"u)" + std::to_string(i)) + R"(","password":"x"})";
  EXPECT_EQ(users_of(many + "]").by_name().size(), 10'000u);
}

TEST(Permissions, have_rqlite_s_names) {
  for (const char* name : kPermissions) {
    const auto permissions = permissions_named(name);
    ASSERT_TRUE(permissions) << name;
    EXPECT_EQ(names_of(*permissions), name);
  }
  EXPECT_EQ(names_of(*permissions_named("all")), "all");
  EXPECT_EQ(names_of({}), "nothing");
  EXPECT_EQ(names_of({Permission::ready, Permission::query}), "query, ready");
  EXPECT_FALSE(permissions_named("ALL"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
