// What a single message may do that no honest member would send: nothing that lasts.
#include <gtest/gtest.h>

#include "raft/core.h"
#include "raft/well_formed.h"

namespace lockstep::raft {
namespace THIS_FILE {

constexpr TimePoint kStart{};
constexpr Position kEnd{LogIndex{3}, Term{2}};

// Node a of a, b and c, which follows b in term 3 and holds three entries of term 2, one of them
// committed.
class Liar : public testing::Test {
 protected:
  Liar() {
    core_.start(kStart, effects_);
    hear({.prev = kEnd, .commit = LogIndex{1}, .round = 5});
    effects_ = {};
  }
  static Recovered log() {
    Recovered recovered;
    for (const char* id : {"a", "b", "c"}) recovered.base_membership.put({NodeId{id}, id, true});
    recovered.hard.term = Term{3};
    recovered.terms = {Term{2}, Term{2}, Term{2}};
    recovered.sizes = {1, 1, 1};
    recovered.commit = LogIndex{1};
    return recovered;
  }
  static Options options() {
    Options options;
    options.self = NodeId{"a"};
    return options;
  }
  void tell(const char* from, Term term, decltype(Message::body) body) {
    effects_ = {};
    core_.receive(now_, {NodeId{from}, NodeId{"a"}, term, std::move(body)}, effects_);
  }
  void hear(Append append) { tell("b", Term{3}, std::move(append)); }
  [[nodiscard]] const AppendReply* answer() const {
    return effects_.messages.empty() ? nullptr
                                     : std::get_if<AppendReply>(&effects_.messages.back().body);
  }
  static Entry entry(Term term, std::uint64_t index) {
    return {.term = term, .index = {index}, .kind = EntryKind::noop, .payload = Blob()};
  }

  TimePoint now_ = kStart;
  Core core_{options(), 1, log(), kStart};
  Effects effects_;
};

TEST_F(Liar, no_term_is_believed_that_nobody_can_have_reached) {
  for (const std::uint64_t term : {~std::uint64_t{0}, ~std::uint64_t{0} - 1, kTermMax.value + 1,
                                   kTermMax.value, std::uint64_t{1} << 41}) {
    tell("c", Term{term}, AppendReply{});
    tell("c", Term{term}, VoteAsk{.transfer = true, .last = {LogIndex{9}, Term{4}}});
    tell("c", Term{term}, Append{.prev = kEnd});
    EXPECT_EQ(core_.term(), Term{3}) << term;
    EXPECT_FALSE(effects_.write);
  }
}

// Who was away while the others were started ten million times is taken along at once, but not by
// leaps and bounds.
TEST_F(Liar, far_terms_are_entered_one_by_one) {
  const Term far{std::uint64_t{1} << 39};
  tell("c", far, Append{.prev = kEnd});
  EXPECT_EQ(core_.term(), far);
  const Term farther{std::uint64_t{1} << 40};
  tell("b", farther, Append{.prev = kEnd});
  EXPECT_EQ(core_.term(), far);
  EXPECT_TRUE(effects_.disbelieved);
  tell("b", far.next(), Append{.prev = kEnd});
  EXPECT_EQ(core_.term(), far.next()) << "a usual step is none";
  now_ += seconds(10);
  tell("c", farther, Append{.prev = kEnd});
  EXPECT_EQ(core_.term(), farther);
}

// It would have taken back what it had sent itself: that was a reason to abort.
TEST_F(Liar, entries_that_the_leader_holds_are_not_taken_back) {
  hear({.prev = {LogIndex{1}, Term{2}}, .count = 1, .entries = {entry(Term{3}, 2)}});
  EXPECT_TRUE(effects_.disbelieved);
  EXPECT_FALSE(effects_.contradicted);
  EXPECT_FALSE(effects_.write);
  EXPECT_EQ(core_.last_index(), LogIndex{3});
}

TEST_F(Liar, a_term_has_one_leader) {
  tell("c", Term{3}, Append{.prev = kEnd, .commit = LogIndex{3}});
  EXPECT_TRUE(effects_.disbelieved);
  EXPECT_EQ(core_.leader(), NodeId{"b"});
  EXPECT_EQ(core_.commit(), LogIndex{1});
  tell("c", Term{3}, ImageOffer{.at = {LogIndex{9}, Term{3}}});
  EXPECT_TRUE(effects_.disbelieved);
  EXPECT_FALSE(effects_.image_wanted);
  tell("c", Term{3}, TimeoutNow{});
  EXPECT_EQ(core_.role(), Role::follower);
  tell("b", Term{3}, TimeoutNow{});
  EXPECT_EQ(core_.role(), Role::candidate);
}

// It has promised to hold what the false one seemed to have. The true one may know better.
TEST_F(Liar, a_false_leader_that_falls_silent_is_forgotten_for_the_true_one) {
  const Term next{4};
  tell("c", next, Append{.prev = kEnd, .round = 9});
  ASSERT_EQ(core_.leader(), NodeId{"c"});
  const Append truth{
      .prev = {LogIndex{1}, Term{2}}, .round = 1, .count = 1, .entries = {entry(next, 2)}};
  tell("b", next, truth);
  EXPECT_TRUE(effects_.disbelieved);
  now_ += options().election_timeout;
  tell("b", next, truth);
  EXPECT_FALSE(effects_.disbelieved);
  EXPECT_EQ(core_.leader(), NodeId{"b"});
  EXPECT_EQ(core_.last_index(), LogIndex{2});
  EXPECT_EQ(core_.term_at(LogIndex{2}), next);
}

// The answer that follows is to the round that was asked, not to the greatest that ever was: no
// read would be proven any more.
TEST_F(Liar, a_round_that_nobody_asked_is_forgotten) {
  hear({.prev = kEnd, .round = ~std::uint64_t{0}});
  hear({.prev = kEnd, .round = 6});
  ASSERT_NE(answer(), nullptr);
  EXPECT_EQ(answer()->round, 6u);
}

TEST_F(Liar, indexes_at_the_end_of_all_numbers_harm_nobody) {
  const LogIndex last{~std::uint64_t{0}};
  hear({.prev = {last, Term{3}}, .commit = last, .round = 7});
  EXPECT_EQ(core_.commit(), LogIndex{1});
  hear({.prev = kEnd, .commit = last, .round = 8});
  EXPECT_EQ(core_.commit(), LogIndex{3}) << "what it holds";
  tell("b", Term{3}, ImageOffer{.at = {last, Term{3}}, .round = 9});
  EXPECT_EQ(core_.last_index(), LogIndex{3});
}

// It would fit into no image and no segment of the log.
TEST_F(Liar, a_membership_that_fits_nowhere_is_not_taken) {
  Membership long_one;
  for (int i = 0; i < 200; ++i) long_one.put({NodeId{std::to_string(i)}, "somewhere:4002", true});
  Membership nobody;
  nobody.cluster = {.high = 1, .low = 1};
  for (const Membership& each : {long_one, nobody}) {
    const Entry config{.term = Term{3},
                       .index = LogIndex{4},
                       .kind = EntryKind::config,
                       .payload = Blob(encode(each))};
    hear({.prev = kEnd, .count = 1, .entries = {config}});
    EXPECT_EQ(core_.last_index(), LogIndex{3});
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::raft
