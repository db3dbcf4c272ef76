#include "node/membership/extension_check.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "raft/membership.h"

namespace lockstep::node {
namespace THIS_FILE {

// A member that was not added answers as a binary without the protocol does.
struct Members {
  void add(const std::string& name, std::vector<std::string> extensions) {
    checks.erase(name);
    checks.try_emplace(name, NodeId{name}, std::move(extensions),
                       [this, name](const NodeId& to, std::uint64_t id) {
                         asks.emplace_back(name, to.value, id);
                       });
  }

  // Returns the number of requests.
  int poll(const std::string& from, const std::string& to) {
    checks.at(from).poll(NodeId{to});
    int count = 0;
    for (; !asks.empty(); asks.pop_front(), ++count) {
      const auto [sender, receiver, id] = asks.front();
      EXPECT_TRUE(ExtensionCheck::is_own_probe(id));
      const std::string text =
          checks.contains(receiver) ? checks.at(receiver).on_ask(NodeId{sender}, id) : "0.2.0";
      EXPECT_TRUE(raft::is_name(text));
      for (int i = 0; i < (duplicates ? 2 : 1); ++i)
        checks.at(sender).on_reply(NodeId{receiver}, id, text, TimePoint{});
    }
    return count;
  }

  std::map<std::string, ExtensionCheck> checks;
  std::deque<std::tuple<std::string, std::string, std::uint64_t>> asks;
  bool duplicates = false;
};

TEST(ExtensionCheck, a_cluster_without_extensions_sends_nothing) {
  Members members;
  members.add("a", {});
  members.add("b", {});
  EXPECT_EQ(members.poll("a", "b"), 0);
  EXPECT_EQ(members.checks.at("a").differences(), "");
}

TEST(ExtensionCheck, a_node_without_extensions_learns_what_it_lacks) {
  Members members;
  members.add("a", {"x.so", "y.so"});
  members.add("b", {});
  EXPECT_EQ(members.poll("a", "b"), 2);
  for (const auto& [name, check] : members.checks)
    EXPECT_TRUE(check.differences().contains(": node b lacks x.so, y.so.")) << name;
}

TEST(ExtensionCheck, an_older_binary_lacks_every_extension_until_its_reply_is_out_of_date) {
  Members members;
  members.add("a", {"x.so"});
  members.poll("a", "old");
  ExtensionCheck& check = members.checks.at("a");
  const auto is_member = [](const NodeId&) { return true; };
  check.forget(TimePoint(ExtensionCheck::kValidFor), is_member);
  EXPECT_TRUE(check.differences().contains("node old lacks x.so"));
  check.forget(TimePoint(ExtensionCheck::kValidFor + seconds(1)), is_member);
  EXPECT_EQ(check.differences(), "");
}

TEST(ExtensionCheck, a_list_longer_than_one_reply_is_compared_whole_despite_duplicates) {
  std::vector<std::string> names;
  for (char c = 'a'; c < 'h'; ++c) names.emplace_back(200, c);
  Members members;
  members.duplicates = true;
  members.add("a", names);
  members.add("b", names);
  EXPECT_GT(members.poll("a", "b"), 3);
  EXPECT_EQ(members.checks.at("a").differences(), "");
  names.emplace_back("z.so");
  members.add("b", names);
  members.poll("a", "b");
  EXPECT_TRUE(members.checks.at("a").differences().contains(": node a lacks z.so."));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
