#include "chaos/run/options.h"

#include <gtest/gtest.h>

#include "chaos/nemesis/nemesis.h"
#include "chaos/run/run.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace THIS_FILE {

std::string trouble_of(const std::vector<std::string_view>& arguments) {
  const auto options = parse_options(arguments, "/bin");
  return options ? "" : options.error().text;
}

TEST(Options, a_swarm_finds_the_node_beside_itself) {
  const auto options =
      parse_options({"swarm", "--seed=7", "--minutes=2", "--faults=kill,loss"}, "/b");
  ASSERT_TRUE(options) << options.error().text;
  EXPECT_EQ(options->swarm.seed, 7u);
  EXPECT_EQ(options->swarm.length, std::chrono::minutes(2));
  EXPECT_EQ(options->swarm.program, "/b/lockstepd");
  EXPECT_EQ(options->swarm.faults, (std::vector<std::string>{"kill", "packet_loss"}));
  EXPECT_NE(parse_options({"swarm", "--bug=dirty_read"}, "/b")->swarm.program, "/b/lockstepd")
      << "a bug needs a program that has it";
}

TEST(Options, a_story_is_replayed_some_times) {
  const auto options = parse_options({"replay", "s.json", "--tries=3", "--bug=dirty_read"}, "/b");
  ASSERT_TRUE(options) << options.error().text;
  EXPECT_EQ(options->subject, "s.json");
  EXPECT_EQ(options->tries, 3u);
  EXPECT_NE(trouble_of({"replay"}), "");
  EXPECT_NE(trouble_of({"replay", "s.json", "--tries=0"}), "");
  EXPECT_NE(trouble_of({"replay", "s.json", "--faults=kill"}), "") << "it says itself what happens";
}

TEST(Options, a_second_judge_is_asked_by_swarm_and_check) {
  EXPECT_EQ(parse_options({"swarm", "--knossos"}, "/b")->swarm.foreign, check::Foreign::knossos);
  EXPECT_EQ(parse_options({"check", "--porcupine", "run"}, "/b")->swarm.foreign,
            check::Foreign::porcupine);
  EXPECT_NE(trouble_of({"table", "--knossos"}), "");
}

TEST(Options, a_rate_is_well_above_what_counts_as_a_failed_machine) {
  EXPECT_EQ(parse_options({"swarm", "--rate=300"}, "/b")->swarm.rate, 300u);
  EXPECT_NE(trouble_of({"swarm", "--rate=50"}), "");
}

TEST(Options, a_table_takes_each_fault_once) {
  const auto options = parse_options({"table", "--seconds=5", "--faults=kill"}, "/b");
  ASSERT_TRUE(options) << options.error().text;
  EXPECT_EQ(options->tries, 1u);
  EXPECT_EQ(parse_options({"table", "--tries=3"}, "/b")->tries, 3u);
  EXPECT_NE(trouble_of({"table", "--minutes=3"}), "") << "it takes as long as it takes";
}

TEST(Options, an_agent_takes_the_rest_for_its_node) {
  const auto options =
      parse_options({"agent", "--uid=1000", "--disk-mib=64", "--", "/bin/x", "--port=1"}, "/b");
  ASSERT_TRUE(options) << options.error().text;
  EXPECT_EQ(options->agent.command, (std::vector<std::string>{"/bin/x", "--port=1"}));
  EXPECT_EQ(options->agent.disk_bytes, 64u << 20);
  EXPECT_EQ(options->agent.port, 4003);
}

TEST(Options, what_is_wrong_is_named) {
  EXPECT_NE(trouble_of({}), "");
  EXPECT_NE(trouble_of({"swarm", "--bug=dirty_raed"}), "");
  EXPECT_NE(trouble_of({"swarm", "--backend=agents", "--nodes=n1"}), "");
  EXPECT_NE(trouble_of({"dance"}).find("dance"), std::string::npos);
  EXPECT_NE(trouble_of({"swarm", "--faults=rain"}).find("rain"), std::string::npos);
  EXPECT_NE(trouble_of({"swarm", "--seed=x"}).find("--seed=x"), std::string::npos);
  EXPECT_NE(trouble_of({"swarm", "--jobs=0"}), "");
  EXPECT_NE(trouble_of({"swarm", "--jobs=2", "--backend=processes"}), "") << "they share ports";
  EXPECT_NE(trouble_of({"swarm", "seed"}).find("seed"), std::string::npos);
  EXPECT_NE(trouble_of({"agent"}), "");
  EXPECT_NE(trouble_of({"check"}), "");
}

TEST(Options, standard_names_and_their_aliases_mean_the_same) {
  EXPECT_EQ(parse_options({"run"}, "/b")->verb, parse_options({"swarm"}, "/b")->verb);
  for (const char* flag : {"--data-dir=/d", "--folder=/d"})
    EXPECT_EQ(parse_options({"agent", flag, "--", "x"}, "/b")->agent.folder, "/d");
  const auto options =
      parse_options({"run", "--faults=block_inbound,partition-inbound,deaf"}, "/b");
  EXPECT_EQ(options->swarm.faults, std::vector<std::string>(3, "block_inbound"));
  EXPECT_TRUE(usage().contains("block_inbound       deaf, partition-inbound\n"));
  for (const char* word : {"swarm", "--folder", "--version"})
    EXPECT_TRUE(usage().contains(word)) << word;
}

TEST(Options, a_value_may_be_the_next_word_and_must_not_be_missing) {
  EXPECT_EQ(parse_options({"run", "--seed", "7"}, "/b")->swarm.seed, 7u);
  EXPECT_TRUE(trouble_of({"run", "--seed"}).contains("--seed needs a value"));
}

TEST(Options, the_command_to_repeat_a_run_names_its_nodes_and_binary) {
  const auto again = [](const std::vector<std::string_view>& arguments) {
    Options options = *parse_options(arguments, "/b");
    options.swarm.plan_file = options.subject;
    return replay_command(options.swarm, 7);
  };
  EXPECT_EQ(again({"run"}), "lockstep-chaos run --seed=7 --seconds=15");
  EXPECT_EQ(again({"run", "--other-lockstepd=/y"}),
            "lockstep-chaos run --seed=7 --seconds=15 --other-lockstepd=/y");
  EXPECT_EQ(again({"run", "--backend=agents", "--nodes=c1,c2,c3"}),
            "lockstep-chaos run --seed=7 --seconds=15 --backend=agents --nodes=c1,c2,c3");
  EXPECT_EQ(
      again({"replay", "a b.json", "--backend=processes", "--port=9", "--lockstepd=/x y"}),
      "lockstep-chaos replay 'a b.json' --seed=7 --backend=processes --port=9 --lockstepd='/x y'");
}

TEST(Tools, output_and_failure_are_told) {
  EXPECT_EQ(*run_tool({"cat"}, "words"), "words");
  const auto failed = run_tool({"sh", "-c", "echo no >&2; exit 1"});
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().text, "sh: no");
  EXPECT_EQ(run_tool({"no-such-tool"}).error().code, Errc::not_found);
  EXPECT_EQ(words_of(" a  b\n"), (std::vector<std::string>{"a", "b"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
