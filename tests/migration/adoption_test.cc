// A folder that an import has made belongs to the node that opens it first.
#include "node/startup/adoption.h"

#include <gtest/gtest.h>

#include "node/node.h"
#include "tests/manual_env.h"
#include "tests/migration/support.h"

namespace lockstep::migration::test {
namespace THIS_FILE {

class Adopted : public testing::Test {
 protected:
  Adopted() {
    MemorySource source = sample("v10");
    const auto report = converted(source, env_.disk);
    EXPECT_TRUE(report) << report.error().text;
  }
  Result<std::unique_ptr<node::Node>> open(const std::string& id) {
    node::NodeOptions options;
    options.self = {id};
    options.raft_addr = id + ":4002";
    options.api_addr = "http://" + id + ":4001";
    options.new_cluster = {7, 7};
    options.database.foreign_keys = true;
    return node::Node::open(env_.env, options);
  }
  std::string answer(node::Node& node, const std::string& sql) {
    wire::CommandWriter question(wire::CommandKind::query, false, false, {});
    question.statement(sql);
    std::string text = "no answer";
    node.read(node::ReadLevel::linearizable, question.take(), seconds(5),
              [&text](Result<node::Answer> answer) {
                if (!answer) text = answer.error().text;
                if (!answer) return;
                const auto* rows = std::get_if<sql::Rows>(&answer->result.statements.at(0).outcome);
                text = rows == nullptr ? "an error"
                                       : std::to_string(std::get<std::int64_t>(rows->cells.at(0)));
              });
    env_.turns.run_for(seconds(5));
    return text;
  }
  ManualEnv env_;
};

TEST_F(Adopted, a_node_leads_a_cluster_of_one_with_the_rows) {
  const auto node = open("first");
  ASSERT_TRUE(node) << node.error().text;
  EXPECT_TRUE((*node)->status().holds_data);
  (*node)->start({}, [](const node::End& end) { ADD_FAILURE() << end.error.text; });
  env_.turns.run_for(seconds(5));
  const node::NodeStatus status = (*node)->status();
  EXPECT_EQ(status.role, raft::Role::leader);
  EXPECT_EQ(status.cluster, (ClusterId{7, 7}));
  ASSERT_EQ(status.members.size(), 1U);
  EXPECT_EQ(status.members.front().member.id.value, "first");
  ASSERT_TRUE(status.settings);
  EXPECT_TRUE(status.settings->foreign_keys);
  EXPECT_EQ(answer(**node, "SELECT count(*) FROM foo"), "90");
}

TEST_F(Adopted, the_first_one_keeps_it) {
  ASSERT_TRUE(open("first"));
  EXPECT_EQ(open("second").error().code, Errc::refused);
  const auto again = open("first");
  ASSERT_TRUE(again) << again.error().text;
  // From here on its files are as precious as those of any other node.
  for (const std::string& name : env_.disk.names()) {
    if (name != "vote" && !name.starts_with("log-")) continue;
    EXPECT_TRUE(env_.disk.remove(name));
  }
  EXPECT_EQ(open("first").error().code, Errc::refused);
}

// Wherever the first opening is cut short, the next one by the same node succeeds.
TEST_F(Adopted, a_crash_on_the_way_changes_nothing) {
  std::map<std::string, std::string> before;
  for (const std::string& name : env_.disk.names()) before[name] = *env_.disk.contents(name);
  for (std::uint64_t budget = 1; budget < 2'000; budget += budget < 100 ? 1 : 37) {
    for (const std::string& name : env_.disk.names()) ASSERT_TRUE(env_.disk.remove(name));
    for (const auto& [name, bytes] : before) env_.disk.put(name, bytes);
    ASSERT_TRUE(env_.disk.sync_dir());
    env_.disk.crash_after(budget);
    const bool opened = open("first").has_value();
    env_.disk.lose_power(sim::Loss::prefix);
    const auto again = open("first");
    ASSERT_TRUE(again) << budget << ": " << again.error().text;
    EXPECT_EQ((*again)->status().members.size(), 1U);
    if (opened) break;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::migration::test
