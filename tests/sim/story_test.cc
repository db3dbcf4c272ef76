#include "sim/run/scenario/story.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "base/bugs.h"
#include "sim/run/scenario/story_chronicle.h"
#include "sim/run/scenario/story_world.h"
#include "sim/run/story_search.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace THIS_FILE {

const Story kLostLeader{{{.after = milliseconds(200), .deed = Deed::isolate, .who = Who::leader},
                         {.awaits_leader = true, .after = milliseconds(300), .deed = Deed::mend}}};

std::string trouble_of(const std::string& json) {
  const auto story = parse_story(json);
  return story ? "" : story.error().text;
}

TEST(Story, survives_its_text) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Story story = draw_story(Rng(seed));
    const auto read = parse_story(to_json(story));
    ASSERT_TRUE(read) << read.error().text;
    EXPECT_EQ(*read, story);
  }
}

TEST(Story, what_is_wrong_is_named) {
  EXPECT_NE(trouble_of(""), "");
  EXPECT_NE(trouble_of("[1]"), "");
  EXPECT_NE(trouble_of(R"({"story": 2, "steps": [{"do": "mend"}]})"), "");
  EXPECT_NE(trouble_of(R"({"story": 1, "steps": []})"), "");
  EXPECT_EQ(trouble_of(R"({"story": 1, "steps": [{"do": "mend"}, {"who": "all"}]})"),
            R"(step 2 (line 1): the key "do" is missing)");
  EXPECT_TRUE(
      trouble_of(R"({"story": 1, "steps": [{"do": "dance"}]})")
          .starts_with(R"(step 1 (line 1): "do" is "dance"; expected one of: kill, power,)"));
  EXPECT_NE(trouble_of(R"({"story": 1, "steps": [{"do": "mend", "after_ms": -1}]})"), "");
  EXPECT_NE(trouble_of(R"({"story": 1, "steps": [{"do": "mend", "where": "n1"}]})"), "");
}

TEST(Story, a_byte_order_mark_and_crlf_change_nothing) {
  std::string text = "\xEF\xBB\xBF";
  for (const char c : to_json(kLostLeader)) text += c == '\n' ? "\r\n" : std::string(1, c);
  const auto read = parse_story(text);
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ(*read, kLostLeader);
}

TEST(Story, a_bad_file_is_reported_with_cause_and_place) {
  EXPECT_EQ(trouble_of(" \r\n"), "the scenario is empty");
  EXPECT_TRUE(trouble_of(std::string("\xFF\xFE{\0}\0", 6)).contains("UTF-16"));
  EXPECT_TRUE(
      trouble_of("{\"story\": 1,\r\n\"steps\": [\r\n{\"do\": \"mend\"]}").contains("line 3"));
  EXPECT_FALSE(trouble_of(R"({"story": 1, "steps": [{"do": "\u001b[2J"}]})").contains('\x1b'));
}

TEST(Story, actions_have_standard_names_too) {
  const auto read = parse_story(R"({"story": 1, "steps": [{"do": "partition-inbound"},
      {"do": "partition-outbound"}, {"do": "pause"}, {"do": "duplicate", "one_in": 2},
      {"do": "heal"}, {"do": "resume"}]})");
  ASSERT_TRUE(read) << read.error().text;
  const Story expected{{{.deed = Deed::deaf},
                        {.deed = Deed::mute},
                        {.deed = Deed::freeze},
                        {.deed = Deed::repeat, .one_in = 2},
                        {.deed = Deed::mend},
                        {.deed = Deed::thaw}}};
  EXPECT_EQ(*read, expected);
}

TEST(Story, the_cast_follows_the_leader) {
  Cast cast(3);
  EXPECT_TRUE(cast.find(Who::former, 1).empty()) << "nobody was struck yet";
  EXPECT_TRUE(cast.find(Who::leader, std::nullopt).empty());
  EXPECT_EQ(cast.find(Who::leader, 0), std::vector<std::size_t>{0});
  EXPECT_FALSE(cast.is_new(0));
  EXPECT_TRUE(cast.is_new(1));
  EXPECT_EQ(cast.find(Who::former, 1), std::vector<std::size_t>{0});
  EXPECT_EQ(cast.find(Who::follower, 1), std::vector<std::size_t>{2});
  EXPECT_EQ(cast.find(Who::all, 1).size(), 3u);
}

TEST(Story, breaks_no_promise_of_a_sound_node) {
  const SeedReport report = tell_story(kLostLeader, 1, {});
  EXPECT_FALSE(report.violation) << report.violation->rule << ": " << report.violation->text;
  EXPECT_EQ(report.swarm, "") << "each step had its moment";
  EXPECT_GE(report.leaders, 2u);
  EXPECT_EQ(tell_story(kLostLeader, 1, {}).hash, report.hash);
}

TEST(Story, shows_a_bug_as_clients_see_it) {
  switch_bug_on(Bug::ack_before_commit);
  std::string rule;
  for (std::uint64_t seed = 1; seed <= 20 && rule.empty(); ++seed) {
    const SeedReport report = tell_story(kLostLeader, seed, {});
    if (report.violation) rule = report.violation->rule;
  }
  switch_bug_on(Bug::none);
  EXPECT_NE(rule, "");
  EXPECT_NE(rule, "committed entry changed") << "no client can know";
}

TEST(Story, keys_that_do_not_go_together_are_refused) {
  for (const std::string step :
       {R"("do": "hold", "who": "leader")", R"("do": "hold", "message": "append")",
        R"("do": "hold", "one_in": 2)", R"("do": "drop", "one_in": 0)",
        R"("do": "drop", "who": "leader", "message": "letter")",
        R"("do": "kill", "who": "leader", "message": "vote")",
        R"("do": "kill", "who": "leader", "at": "noon")",
        R"("do": "mute", "who": "leader", "at": "log-synced")",
        R"("do": "start", "who": "leader")"})
    EXPECT_TRUE(
        trouble_of(R"({"story": 1, "steps": [{)" + step + "}]}").starts_with("step 1 (line 1): "))
        << step;
  EXPECT_EQ(trouble_of(to_json(kLostLeader) + "{}"),
            "unexpected text after the scenario's closing brace");
}

// ci/faults/chaos_test tells the same file to real nodes.
TEST(Story, waits_for_messages_and_points) {
  std::ostringstream text;
  text << std::ifstream(LOCKSTEP_TEST_DATA "/stories/messages_and_points.json").rdbuf();
  Story story = parse_story(text.str()).value();
  story.breaks = "a \"promise\"";
  story.untold = {"this", "that"};
  EXPECT_EQ(parse_story(to_json(story)).value(), story);
  const SeedReport report = tell_story(story, 1, {});
  EXPECT_FALSE(report.violation) << report.violation->rule << ": " << report.violation->text;
  EXPECT_EQ(report.swarm, "");

  story.steps.resize(3);
  const Signs signs = tell_story(story, 1, {}).coverage.signs;
  for (const Sign sign : {Sign::clogged_frame, Sign::lost_frame, Sign::doubled_frame})
    EXPECT_EQ(signs[static_cast<std::size_t>(sign)], 1u) << "that message and no other";
}

TEST(Story, a_moment_that_never_comes_is_named) {
  EXPECT_EQ(
      tell_story({{{.deed = Deed::pass, .who = Who::leader, .message = "vote"}}}, 1, {}).swarm,
      "step 1 was not triggered: the node sent no vote message");
  EXPECT_EQ(
      tell_story({{{.who = Who::leader}, {.who = Who::former, .at = Point::vote_synced}}}, 1, {})
          .swarm,
      "step 2 was not triggered: the node did not reach vote-synced");
}

RunOptions chronicled_in(Story& story) {
  return {.watch = [&story](World& world) {
    keep_chronicle(world, [&story](const Story& so_far) { story = so_far; });
  }};
}

TEST(Story, the_chronicle_of_a_story_is_that_story) {
  const Duration after = milliseconds(100);
  const Story story{
      {{.deed = Deed::isolate, .who = Who::leader},
       {.awaits_leader = true, .after = after, .deed = Deed::kill, .who = Who::former},
       {.after = after, .deed = Deed::mend},
       {.after = after, .deed = Deed::start},
       {.after = after, .deed = Deed::deaf, .who = Who::follower},
       {.after = after, .deed = Deed::freeze, .who = Who::former},
       {.after = after, .deed = Deed::thaw},
       {.after = after, .deed = Deed::power, .who = Who::all},
       {.after = after, .deed = Deed::start}}};
  Story seen;
  tell_story(story, 1, chronicled_in(seen));
  seen.steps.resize(story.steps.size());
  seen.steps.front().after = {};  // since the founding
  EXPECT_EQ(to_json({seen.steps}), to_json(story));
}

TEST(Story, a_chronicle_leaves_its_run_as_it_is) {
  for (const std::uint64_t seed : {2u, 3u}) {
    Story seen;
    EXPECT_EQ(run_seed(seed, chronicled_in(seen)).hash, run_seed(seed, {}).hash);
    EXPECT_FALSE(seen.untold.empty());
  }
}

TEST(Story, is_written_from_an_ordinary_seed_that_fails) {
  const auto options = parse_sim_options({"--seeds=10..50", "--jobs=1", "--write-story=unused"});
  switch_bug_on(Bug::vote_not_persisted);
  const auto found = find_story(options.value());
  switch_bug_on(Bug::none);
  ASSERT_TRUE(found && *found);
  const auto& [story, broken] = (*found)->tried;
  EXPECT_GE(broken * 2, kStoryWorlds);
  EXPECT_LE(story.steps.size(), 5u) << to_json(story);
  EXPECT_NE(story.breaks, "");
  EXPECT_FALSE(tell_story(story, 1, {}).violation) << "not without the bug";
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
