// Dramas of strangers: frames that no honest node would send, one of each kind, by somebody who
// knows nothing but names, and by somebody who has read the cluster's id off the wire. The cluster
// goes on as if nothing had come: nobody dies, nobody is elected, no write is lost; and the next
// start finds nothing of it.
#include <limits>
#include <set>

#include "storage/meta/vote_file.h"
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::uint64_t kLast = std::numeric_limits<std::uint64_t>::max();

class HostileDrama : public MemberDrama {
 protected:
  void start_cluster() {
    begin(3);
    for (std::int64_t value = 1; value <= 5; ++value)
      ASSERT_TRUE(write(*world->leader(), 1, value));
    ASSERT_TRUE(converge(*world, seconds(10)));
    leader_ = *world->leader();
    term_ = core(leader_).term();
    cluster_ = status(leader_).cluster;
  }
  // As `from`, to every other node, with the address that it has or claims.
  void say(const NodeId& from, const std::string& address, const wire::FrameBody& body) {
    for (std::size_t each = 0; each < world->size(); ++each) {
      if (!runs(each) || id(each) == from) continue;
      wire::Frame frame{.from = from,
                        .to = id(each),
                        .body = body,
                        .reply_to = address,
                        .cluster = cluster_,
                        .since = since_of(from)};
      if (auto* message = std::get_if<raft::Message>(&frame.body)) {
        message->from = from;
        message->to = id(each);
      }
      world->machine(each).receive(wire::encode_frame(frame));
    }
  }
  raft::Position since_of(const NodeId& from) {
    const auto* known = core(leader_).membership().find(from);
    return known == nullptr ? raft::Position{} : known->since;
  }
  void say_as_member(std::size_t member, const wire::FrameBody& body) {
    say(id(member), world->machine(member).raft_address(), body);
  }
  void say_as_stranger(const wire::FrameBody& body) { say(NodeId{"n9"}, "n9:4002", body); }
  void say_as_all(const wire::FrameBody& body) {
    say_as_stranger(body);
    for (std::size_t each = 0; each < 3; ++each) say_as_member(each, body);
  }
  raft::Message in_term(std::uint64_t term, decltype(raft::Message::body) body) {
    return {.from = {}, .to = {}, .term = Term{term}, .body = std::move(body)};
  }
  raft::Position end() {
    return {core(leader_).last_index(), *core(leader_).term_at(core(leader_).last_index())};
  }

  void expect_untouched() {
    world->run_for(seconds(3));
    for (std::size_t each = 0; each < 3; ++each) {
      ASSERT_TRUE(runs(each)) << each;
      EXPECT_EQ(status(each).out_of_service, "") << each;
    }
    EXPECT_EQ(world->leader(), leader_);
    EXPECT_EQ(core(leader_).term(), term_) << "somebody was elected";
    EXPECT_TRUE(write(leader_, 1, ++value_));
    for (std::size_t each = 0; each < 3; ++each)
      EXPECT_EQ(read(each, 1, check::Level::linearizable), std::to_string(value_)) << each;
    EXPECT_EQ(world->repairs(), 0u);
    EXPECT_EQ(violation(), "");
  }
  void expect_next_start_to_be_well() {
    for (std::size_t each = 0; each < 3; ++each) world->crash(each, {}, std::nullopt);
    for (std::size_t each = 0; each < 3; ++each) world->start_machine(each);
    ASSERT_TRUE(converge(*world, seconds(30))) << violation() << world->progress_text();
    EXPECT_TRUE(write(*world->leader(), 1, ++value_));
    EXPECT_EQ(violation(), "");
  }

  std::size_t leader_ = 0;
  Term term_;
  ClusterId cluster_;
  std::int64_t value_ = 1'000;
};

TEST_F(HostileDrama, the_last_term_of_all_is_nobodys) {
  start_cluster();
  for (const std::uint64_t term :
       {kLast, kLast - 1, std::uint64_t{1} << 62, std::uint64_t{1} << 41}) {
    say_as_all(in_term(term, raft::AppendReply{}));
    say_as_all(in_term(term, raft::VoteReply{}));
    say_as_all(in_term(term, raft::VoteAsk{.transfer = true, .last = {{1u << 30}, {1u << 30}}}));
    say_as_all(in_term(term, raft::Append{.prev = end()}));
    say_as_all(in_term(term, raft::ImageOffer{.at = {{1u << 30}, Term{2}}}));
  }
  EXPECT_GT(status(leader_).turned_away.disbelieved, 0u);
  expect_untouched();
  expect_next_start_to_be_well();
}

TEST_F(HostileDrama, who_knows_only_names_is_not_heard) {
  start_cluster();
  for (const ClusterId named : {ClusterId{}, ClusterId{.high = 7, .low = 7}}) {
    cluster_ = named;
    say_as_all(in_term(term_.value + 1, raft::AppendReply{}));
    say_as_all(in_term(term_.value + 1, raft::Append{.prev = end()}));
    say_as_all(in_term(term_.value + 1, raft::VoteAsk{.transfer = true, .last = end()}));
    say_as_all(in_term(term_.value, raft::TimeoutNow{}));
  }
  expect_untouched();
}

// In the leader's name, in its term: entries that contradict what is there already, committed or
// not, and numbers at the end of all numbers.
TEST_F(HostileDrama, appends_that_cannot_be_the_leaders_change_nothing) {
  start_cluster();
  const raft::Entry evil{
      .term = term_, .index = LogIndex{2}, .kind = raft::EntryKind::noop, .payload = Blob()};
  const raft::Position first{LogIndex{1}, *core(leader_).term_at(LogIndex{1})};
  say_as_member(leader_,
                in_term(term_.value, raft::Append{.prev = first, .count = 1, .entries = {evil}}));
  say_as_member(leader_, in_term(term_.value,
                                 raft::Append{.prev = end(), .commit = {kLast}, .round = kLast}));
  say_as_member(leader_,
                in_term(term_.value, raft::Append{.prev = {{kLast}, term_}, .commit = {kLast}}));
  say_as_member(leader_,
                in_term(term_.value, raft::ImageOffer{.at = {{kLast}, term_}, .round = kLast}));
  for (std::size_t each = 0; each < 3; ++each) {
    say_as_member(each, in_term(term_.value, raft::AppendReply{.success = true, .match = {kLast}}));
    say_as_member(each, in_term(term_.value, raft::AppendReply{.rejected = {kLast},
                                                               .hint = {{kLast}, {kLast}},
                                                               .round = kLast}));
  }
  expect_untouched();
  expect_next_start_to_be_well();
}

TEST_F(HostileDrama, asks_at_the_end_of_all_numbers_are_not_served) {
  start_cluster();
  // Who listens on the wire knows the sessions, too.
  std::set<std::uint64_t> sessions;
  world->network().watch([&](std::size_t, std::string_view bytes) {
    const auto frame = wire::decode_frame(bytes);
    const auto* reply = frame ? std::get_if<wire::ImageReply>(&frame->body) : nullptr;
    if (reply != nullptr && reply->kind == wire::ImageReply::Kind::head)
      sessions.insert(reply->session);
  });
  wire::ImageAsk ask;
  ask.id = 1;
  say_as_member(1, ask);
  world->run_for(milliseconds(100));
  ASSERT_EQ(sessions.size(), 2u);
  for (const std::uint64_t session : sessions)
    for (const std::uint64_t offset :
         {std::uint64_t{1} << 63, kLast, kLast - 4096, std::uint64_t{1} << 40})
      for (const std::uint8_t part : {0, 1}) {
        ask.session = session;
        ask.part = part;
        ask.offset = offset;
        ask.bytes = 4096;
        say_as_member(1, ask);
      }
  for (const std::uint64_t first : {std::uint64_t{1}, kLast, kLast - 1})
    for (const std::uint64_t count : {std::uint64_t{1}, kLast, kLast - 1})
      for (int times = 0; times < 50; ++times)
        say_as_member(1, wire::LogAsk{.id = 1, .first = {first}, .count = count});
  expect_untouched();
}

// What a majority is said to have condemned a database, and let it be replaced: on all nodes at
// once, if all were told.
TEST_F(HostileDrama, votes_of_others_are_not_believed_from_a_single_mouth) {
  start_cluster();
  for (int round = 0; round < 5; ++round) {
    const auto point = world->machine(leader_).node().newest_hash();
    wire::HashAsk ask{.round = 77u + static_cast<std::uint64_t>(round),
                      .points = {},
                      .judged = point.index,
                      .votes = {}};
    for (std::size_t each = 0; each < 3; ++each) ask.votes.emplace_back(id(each), point.hash + 1);
    for (std::size_t each = 0; each < 3; ++each) say_as_member(each, ask);
    world->run_for(milliseconds(700));
  }
  expect_untouched();
}

// Nobody listens there: the list of members stays as it is, and has room for those who come.
TEST_F(HostileDrama, a_place_is_for_who_answers_from_it) {
  start_cluster();
  const ClusterId own = cluster_;
  for (int each = 0; each < 200; ++each) {
    cluster_ = each % 2 == 0 ? own : ClusterId{};
    const std::string name = "ghost" + std::to_string(each) + std::string(100, 'x');
    say_as_stranger(wire::JoinAsk{.id = 99,
                                  .member = {NodeId{name}, name + ":4002", each % 3 == 0},
                                  .fresh = true,
                                  .versions = wire::kReleaseVersions});
    world->run_for(milliseconds(20));
  }
  EXPECT_EQ(core(leader_).membership().members.size(), 3u);
  // Nor is a member sought where somebody says that it is.
  wire::JoinAsk moved{.id = 99,
                      .member = *core(leader_).membership().find(id(1)),
                      .as_member = true,
                      .versions = wire::kReleaseVersions};
  moved.member.address = "elsewhere:1";
  say_as_stranger(moved);
  world->run_for(seconds(5));
  EXPECT_EQ(core(leader_).membership().find(id(1))->address, world->machine(1).raft_address());
  expect_untouched();
}

// One frame of anybody, and a node that had founded its cluster that day would have served nothing
// any more, for good.
TEST_F(HostileDrama, a_lone_founder_is_claimed_only_by_a_cluster_that_knows_it) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 2;
  world.emplace(1, swarm);
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return status(0).ready; }));
  world->run_for(seconds(2));
  cluster_ = {.high = 7, .low = 7};
  for (int times = 0; times < 20; ++times) {
    say(id(1), "n2:4002", in_term(99, raft::VoteAsk{}));
    world->run_for(milliseconds(100));
  }
  EXPECT_EQ(status(0).out_of_service, "");
  EXPECT_TRUE(status(0).ready);
}

// A node of 0.1.0 believed it, and aborted at every start since.
TEST_F(HostileDrama, who_was_told_of_the_last_term_before_gets_over_it) {
  begin(1);
  ASSERT_TRUE(write(0, 1, 7));
  world->crash(0, {}, std::nullopt);
  {
    auto vote = storage::VoteFile::open(world->machine(0).disk(), id(0));
    ASSERT_TRUE(vote);
    ASSERT_TRUE((*vote)->store({.term = Term{kLast}, .vote = std::nullopt}));
  }
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return runs(0) && status(0).ready; })) << violation();
  EXPECT_EQ(read(0, 1, check::Level::linearizable), "7");
  EXPECT_TRUE(write(0, 1, 8));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
