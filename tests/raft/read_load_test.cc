// Read rounds under a steady load, in virtual time: which members they wake, how fresh those stay,
// and what a frozen follower costs.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/rng.h"
#include "cluster.h"

namespace lockstep::raft::test {
namespace THIS_FILE {

constexpr Duration kTick = microseconds(50);
constexpr Duration kLoopback = microseconds(100);

struct Load {
  std::size_t voters = 3;
  Duration round_trip = kLoopback;
  std::size_t readers = 1;  // Each begins its next read as soon as one is granted.
  Duration spacing{};       // The least time between the beginnings of two reads.
};

// Node a leads, and r is a read replica.
class ReadLoad : public testing::Test {
 protected:
  void TearDown() override { switch_bug_on(Bug::none); }

  void start(const Load& load) {
    load_ = load;
    std::vector<std::string> names{"a", "b", "c", "d", "e"};
    names.resize(load.voters);
    Membership membership = voters(names);
    membership.put({.id = replica_, .address = "r:1", .voter = false});
    on_links_.clear();
    frozen_.clear();
    began_.clear();
    next_read_at_ = {};
    cluster_.emplace(Options{});
    cluster_->on_effects = [this](const Host&, const Effects& effects) {
      for (const ReadGranted& read : effects.reads)
        waits_.push_back(cluster_->now() - began_.extract(read.id).mapped());
    };
    cluster_->found(membership);
    cluster_->advance(seconds(1));
    cluster_->deadline(leader_);
    while (!cluster_->network().empty()) {
      cluster_->deliver(0);
      for (const auto& [id, host] : cluster_->hosts()) cluster_->persist(id);
    }
    ASSERT_EQ(core(leader_).role(), Role::leader);
    core(leader_).limit_read_rounds(32);
    run(milliseconds(200));
  }

  // Runs the load, and replaces the figures of the previous run.
  void run(Duration time) {
    waits_.clear();
    received_.clear();
    silence_max_ = {};
    for (const TimePoint end = cluster_->now() + time; cluster_->now() < end; tick()) {
      if (began_.size() < load_.readers && cluster_->now() >= next_read_at_) read();
      if (const auto contact = core(replica_).leader_contact())
        silence_max_ = std::max(silence_max_, cluster_->now() - *contact);
    }
    EXPECT_EQ(cluster_->oracle().violation(), std::nullopt);
  }

  void write() {
    cluster_->step(leader_, [this](Core& at, Effects& out) {
      at.propose(cluster_->now(), {{0, Blob("x")}}, out);
    });
  }

  NodeId busiest_follower() {
    return std::ranges::max_element(
               received_, {},
               [this](const auto& each) { return each.first == leader_ ? 0 : each.second; })
        ->first;
  }

  std::size_t reads_slower_than(Duration limit) {
    return static_cast<std::size_t>(
        std::ranges::count_if(waits_, [limit](Duration wait) { return wait > limit; }));
  }

  Core& core(const NodeId& id) { return *cluster_->host(id).core; }

  const NodeId leader_{"a"};
  const NodeId replica_{"r"};
  std::set<NodeId> frozen_;
  std::vector<Duration> waits_;
  std::map<NodeId, std::size_t> received_;
  Duration silence_max_{};  // The longest time in which the replica heard nothing.

 private:
  void read() {
    began_[++last_read_] = cluster_->now();
    next_read_at_ = cluster_->now() + load_.spacing;
    cluster_->oracle().read_asked(last_read_);
    cluster_->step(leader_,
                   [this](Core& at, Effects& out) { at.read(cluster_->now(), last_read_, out); });
  }

  void send_all() {
    for (Message& message : std::exchange(cluster_->network(), {}))
      on_links_.emplace(cluster_->now() + (load_.round_trip / 2), std::move(message));
  }

  void tick() {
    send_all();
    cluster_->advance(kTick);
    while (!on_links_.empty() && on_links_.begin()->first <= cluster_->now()) {
      Message message = std::move(on_links_.extract(on_links_.begin()).mapped());
      if (frozen_.contains(message.to)) continue;
      ++received_[message.to];
      cluster_->network().push_back(std::move(message));
      cluster_->deliver(cluster_->network().size() - 1);
    }
    for (const auto& [id, host] : cluster_->hosts()) {
      if (frozen_.contains(id)) continue;
      cluster_->persist(id);
      if (host.deadline <= cluster_->now()) cluster_->deadline(id);
    }
  }

  Load load_;
  std::optional<Cluster> cluster_;
  std::multimap<TimePoint, Message> on_links_;  // By the time of arrival.
  std::map<RequestId, TimePoint> began_;
  RequestId last_read_ = 0;
  TimePoint next_read_at_;
};

TEST_F(ReadLoad, wakes_a_quorum_for_each_read_and_other_members_every_10_ms) {
  for (const std::size_t voters : {3U, 5U}) {
    start({.voters = voters});
    run(seconds(1));
    ASSERT_EQ(waits_.size(), 10'000U);
    received_.erase(leader_);
    std::size_t busy = 0;
    for (const auto& [id, messages] : received_) {
      busy += messages >= 10'000 ? 1 : 0;
      EXPECT_TRUE(messages >= 10'000 || messages <= 120) << id.value << ": " << messages;
    }
    EXPECT_EQ(busy, voters / 2);
    EXPECT_LE(received_[replica_], 120U);
  }
}

TEST_F(ReadLoad, keeps_a_replica_fresh) {
  for (const Bug bug : {Bug::none, bug_named("read_round_starves_replica")}) {
    switch_bug_on(bug);
    for (const Load& load : {Load{}, Load{.voters = 5, .readers = 8},
                             Load{.voters = 5, .round_trip = milliseconds(30), .readers = 1000}}) {
      start(load);
      run(milliseconds(500));
      EXPECT_EQ(silence_max_ <= milliseconds(11), bug == Bug::none) << silence_max_.count();
    }
  }
}

TEST_F(ReadLoad, a_replica_is_never_silent_for_longer_than_10_ms_or_the_pause_between_two_reads) {
  for (const int pause_ms : {3, 8, 9, 12, 15, 18, 21, 23}) {
    start({.spacing = milliseconds(pause_ms)});
    run(seconds(1));
    EXPECT_LE(silence_max_, milliseconds(std::max(pause_ms, 10))) << pause_ms;
  }
}

TEST_F(ReadLoad, gives_every_member_a_new_commit_index_with_the_next_round) {
  start({.voters = 5});
  for (int i = 0; i < 20; ++i) {
    const LogIndex before = core(leader_).commit();
    write();
    run(milliseconds(1));
    for (const char* name : {"b", "c", "d", "e", "r"})
      EXPECT_EQ(core(NodeId{name}).commit(), before.next()) << name;
  }
}

TEST_F(ReadLoad, a_frozen_follower_delays_one_read_by_about_a_millisecond) {
  for (const Bug bug : {Bug::none, bug_named("spare_voter_never_asked")}) {
    switch_bug_on(bug);
    start({});
    run(milliseconds(2));
    frozen_.insert(busiest_follower());
    run(milliseconds(200));
    EXPECT_EQ(reads_slower_than(kLoopback), 1U);
    EXPECT_EQ(reads_slower_than(microseconds(1500)), bug == Bug::none ? 0U : 1U);
  }
}

TEST_F(ReadLoad, a_frozen_follower_delays_no_read_on_links_of_30_ms) {
  for (const std::size_t voters : {3U, 5U}) {
    for (const char* name : {"b", "c"}) {
      start({.voters = voters, .round_trip = milliseconds(30), .readers = 1000});
      frozen_.insert(NodeId{name});
      run(milliseconds(200));
      EXPECT_GT(waits_.size(), 1000U);
      EXPECT_EQ(reads_slower_than(milliseconds(30) + kReadSpacing), 0U);
    }
  }
}

TEST_F(ReadLoad, no_change_of_a_frozen_minority_delays_a_read_by_more_than_5_ms) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Rng rng(seed);
    const Load load{.voters = rng.chance(1, 2) ? 3U : 5U,
                    .round_trip = kLoopback * static_cast<int>(1 + rng.below(30)),
                    .readers = 1 + rng.below(8)};
    start(load);
    for (int change = 0; change < 8; ++change) {
      for (std::size_t i = 0; i < load.voters / 2; ++i)
        frozen_.insert(NodeId{std::string(1, static_cast<char>('b' + rng.below(load.voters - 1)))});
      if (rng.chance(1, 2)) write();
      run(milliseconds(20) + (kTick * static_cast<int>(rng.below(200))));
      ASSERT_FALSE(waits_.empty());
      // A read also waits for the start of its round.
      EXPECT_EQ(reads_slower_than(kReadSpacing + milliseconds(5) + load.round_trip), 0U) << seed;
      frozen_.clear();
      run(milliseconds(20));
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::raft::test
