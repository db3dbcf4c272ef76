#include "api/life/recovery_file.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace lockstep::api {
namespace THIS_FILE {

std::string trouble_of(std::string_view text) {
  const auto members = parse_recovery_members(text);
  return members ? "" : members.error().text;
}

constexpr const char* kTwo =
    R"([{"id":"2","address":"b:2","non_voter":true},{"id":"1","address":"a:2"}])";

TEST(RecoveryFile, members_are_read) {
  const auto members = parse_recovery_members(kTwo);
  ASSERT_TRUE(members) << members.error().text;
  raft::Membership expected;
  expected.put({NodeId{"1"}, "a:2", true});
  expected.put({NodeId{"2"}, "b:2", false});
  EXPECT_EQ(*members, expected);
}

TEST(RecoveryFile, mistakes_are_named) {
  const std::string form = "must be an array with at least one member";
  EXPECT_TRUE(trouble_of("").starts_with("invalid JSON: "));
  EXPECT_TRUE(trouble_of(std::string(kTwo) + "]").starts_with("invalid JSON: "));
  EXPECT_EQ(trouble_of("[]"), form);
  EXPECT_EQ(trouble_of(R"({"id":"1","address":"a:2"})"), form);
  const std::pair<const char*, const char*> entries[] = {
      {R"("a:2")", "must be an object"},
      {R"({"address":"a:2"})", R"("id" is missing)"},
      {R"({"id":"","address":"a:2"})", R"("id" is missing)"},
      {R"({"id":"1"})", R"("address" is missing)"},
      {R"({"id":"1","address":"http://a:2"})", R"(address "http://a:2": )"},
      {R"({"id":"1","address":"0.0.0.0:2"})", "other nodes cannot connect to 0.0.0.0:2"},
      {R"({"id":"1","address":"a:0"})", "other nodes cannot connect to a:0"},
      {R"({"id":"1","address":"a:2","nonvoter":true})", R"(unknown key "nonvoter")"},
      {R"({"id":"1","address":"a:2","non_voter":"true"})", R"("non_voter" must be true or false)"},
      {R"({"id":1,"address":"a:2"})", R"("id" must be a string)"}};
  for (const auto& [entry, expected] : entries) {
    const std::string trouble =
        trouble_of(R"([{"id":"9","address":"z:9"},)" + std::string(entry) + "]");
    EXPECT_TRUE(trouble.starts_with("entry 2: " + std::string(expected))) << trouble;
  }
  EXPECT_EQ(trouble_of(R"([{"id":"1","address":"a:2"},{"id":"1","address":"b:2"}])"),
            "id 1 is listed twice");
  EXPECT_EQ(trouble_of(R"([{"id":"1","address":"a:2"},{"id":"2","address":"a:2"}])"),
            "address a:2 is listed twice");
  EXPECT_EQ(trouble_of(R"([{"id":"1","address":"a:2","non_voter":true}])"),
            "at least one member must be a voter");
}

TEST(RecoveryFile, this_node_must_be_among_the_members_at_its_address) {
  const raft::Membership members = parse_recovery_members(kTwo).value();
  EXPECT_TRUE(check_recovery_lists(members, {"1"}, "a:2"));
  EXPECT_EQ(check_recovery_lists(members, {"3"}, "a:2").error().text,
            "this node, 3, is not among the members; add it, or check -node-id");
  EXPECT_EQ(
      check_recovery_lists(members, {"1"}, "x:2").error().text,
      "this node, 1, is listed at a:2 but advertises x:2; correct the file or -raft-adv-addr");
}

TEST(Recovered, once_that_is_committed_and_somebody_leads) {
  node::NodeStatus status;
  EXPECT_FALSE(is_recovered(status));
  status.leader = NodeId{"1"};
  EXPECT_TRUE(is_recovered(status));
  status.recovering = true;
  EXPECT_FALSE(is_recovered(status));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
