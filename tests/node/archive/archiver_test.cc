// Scenarios for the archiver on simulated clusters. The archive's oracles watch all of them.
#include "node/archive/catalog.h"
#include "node/archive/target.h"
#include "sim/features/archive/archive.h"
#include "sim/machine/store/object_store.h"
#include "sim/machine/util/turn_watch.h"
#include "tests/sim/support/write_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Archiving : public WriteDrama {
 protected:
  void start(std::size_t nodes) {
    Swarm swarm = with_small_entries(nodes);
    swarm.node.held_log_bytes_min = 16U << 10U;
    swarm.node.log_keep_entries = 0;
    world.emplace(1, swarm);
    world->part<SimArchive>().script(policy_);
    world->start();
    ASSERT_TRUE(converge(*world, seconds(30))) << violation();
    run("CREATE TABLE big(id INTEGER PRIMARY KEY, b)");
    catch_up();
    history_ = archive().history;
    world->run_for(seconds(6));
  }
  void TearDown() override {
    if (IsSkipped()) return;
    EXPECT_EQ(violation(), "");
  }

  SimStore& store() { return *world->part<SimArchive>().store(); }
  std::size_t leader() { return world->leader().value(); }
  const node::ArchiveStatus& archive() { return world->part<SimArchive>().target(leader()).status; }
  LogIndex run(const std::string& sql) {
    const Reply reply = send(leader(), sql);
    const std::string result = outcome(reply);
    EXPECT_EQ(result, "ok");
    return result == "ok" ? index_of(reply) : LogIndex{};
  }
  void catch_up() {
    ASSERT_TRUE(
        until([&] { return world->leader() && archive().base_time && !archive().pending_since; },
              seconds(60)))
        << violation();
    world->part<SimArchive>().finish();
  }
  void compact_all() {
    for (std::size_t i = 0; i < world->size(); ++i)
      world->machine(i).as_step([](node::Node& node) { node.snapshot(0, [](Result<bool>) {}); });
    world->run_for(seconds(1));
  }
  void begin_outage() { store().fail_until(kNever); }
  void end_outage() { store().fail_until({}); }
  Duration drain(std::size_t machine) {
    const TimePoint began = world->now();
    const auto done = std::make_shared<bool>(false);
    world->part<SimArchive>().drain(machine, [done] { *done = true; });
    EXPECT_TRUE(until([&] { return *done; }, seconds(20)));
    return world->now() - began;
  }

  std::vector<node::ArchiveHistory> catalog() {
    std::vector<std::string> names;
    for (const auto& [key, object] : store().objects())
      names.push_back(key.substr(std::string_view(kArchivePrefix).size()));
    return node::read_catalog(names);
  }
  bool can_restore(LogIndex index) {
    for (const node::ArchiveHistory& history : catalog())
      for (const node::RestorableRange& range : history.ranges())
        if (range.first <= index && index <= range.last) return true;
    return false;
  }
  // The least slack with which the archive has that entry.
  std::uint64_t slack_of(LogIndex index) {
    std::uint64_t slack = UINT64_MAX;
    for (const node::ArchiveHistory& history : catalog())
      for (const node::ObjectName& log : history.logs)
        if (log.first <= index && index <= log.last) slack = std::min(slack, slack_ms(log));
    return slack;
  }
  void expect_unbroken() {
    catch_up();
    EXPECT_EQ(archive().history, history_);
    EXPECT_EQ(archive().gaps, 0U);
    EXPECT_EQ(catalog().back().ranges().size(), 1U);
  }
  void damage(const node::ObjectName& name, bool deletes) {
    world->part<SimArchive>().damage(kArchivePrefix + to_string(name), deletes);
  }
  // Returns the longest task while a new leader resumes a history of 50,000 objects.
  Duration elect_with_many_objects() {
    node::ObjectName name = catalog().at(0).logs.at(0);
    const SimStore::Object object = store().objects().at(kArchivePrefix + to_string(name));
    name.first = name.last = {1};
    for (name.writer = 0; name.writer < 50'000; ++name.writer)
      store().objects().emplace(kArchivePrefix + to_string(name), object);
    TurnWatch::take_longest();
    const std::uint64_t requests = store().requests();
    hand_over_to((leader() + 1) % 3);
    EXPECT_TRUE(until([&] { return archive().history == history_; }));
    // A full listing takes 1,000 requests here.
    EXPECT_LT(store().requests() - requests, 200U);
    world->run_for(seconds(20));
    return TurnWatch::take_longest();
  }

  node::ArchivePolicy policy_{.interval = milliseconds(200),
                              .base_interval = seconds(1000),
                              .retention = seconds(40),
                              .part_pages = 16,
                              .log_object_bytes = 64U << 10U};
  std::string history_;
};

TEST_F(Archiving, a_large_write_waits_in_the_log_for_a_slow_target) {
  start(1);
  store().options().bytes_per_second = 200'000;
  const LogIndex index = run(kLarge);
  compact_all();
  EXPECT_LT(archive().archived, index);
  EXPECT_GT(archive().backlog_bytes, 1'000'000U);
  expect_unbroken();
  EXPECT_EQ(archive().backlog_bytes, 0U);
  EXPECT_GT(core(0).first_index(), index);
}

TEST_F(Archiving, followers_keep_a_backlog_and_release_it_once_it_is_archived) {
  start(3);
  begin_outage();
  const LogIndex index = run(kLarge);
  compact_all();
  world->run_for(seconds(60));
  compact_all();
  const std::size_t old = leader();
  world->crash(old, {}, std::nullopt);
  ASSERT_TRUE(new_leader(old));
  end_outage();
  expect_unbroken();
  EXPECT_GT(slack_of(index), 0U);
  EXPECT_LT(slack_of(index), 5'000U);
  EXPECT_TRUE(until([&] { return core(3 - old - leader()).first_index() > index; }));
}

TEST_F(Archiving, a_deposed_leader_uploads_its_entries_with_exact_times) {
  start(3);
  begin_outage();
  const LogIndex index = run(kSmall);
  hand_over_to((leader() + 1) % 3);
  end_outage();
  world->run_for(seconds(3));
  expect_unbroken();
  EXPECT_EQ(slack_of(index), 0U);
}

TEST_F(Archiving, a_follower_uploads_what_a_new_leader_got_as_a_snapshot) {
  start(3);
  const std::size_t old = leader();
  const std::size_t late = (old + 1) % 3;
  world->crash(late, {}, std::nullopt);
  run(kLarge);
  catch_up();
  begin_outage();
  const LogIndex index = run(kLarge);
  compact_all();
  world->start_machine(late);
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  ASSERT_GT(core(late).first_index(), index);
  world->run_for(seconds(1));
  hand_over_to(late);
  world->crash(old, {}, std::nullopt);
  end_outage();
  expect_unbroken();
}

TEST_F(Archiving, a_backlog_survives_a_restart_and_its_times_are_marked_as_bounds) {
  start(1);
  begin_outage();
  const LogIndex index = run(kLarge);
  compact_all();
  world->crash(0, {}, milliseconds(100));
  ASSERT_TRUE(converge(*world, seconds(30))) << violation();
  compact_all();
  end_outage();
  expect_unbroken();
  EXPECT_GT(slack_of(index), 1'000'000'000U);
}

TEST_F(Archiving, a_stop_uploads_the_tail_and_gives_up_on_a_failing_or_slow_target) {
  policy_.interval = seconds(30);
  start(1);
  const LogIndex index = run(kSmall);
  ASSERT_FALSE(can_restore(index));
  EXPECT_LT(drain(0), milliseconds(100));
  EXPECT_TRUE(can_restore(index));
  begin_outage();
  run(kLarge);
  EXPECT_LT(drain(0), seconds(2));
  end_outage();
  store().options().bytes_per_second = 1'000;
  EXPECT_LT(drain(0), node::kArchiveDrainLimit + milliseconds(100));
}

TEST_F(Archiving, a_follower_without_a_leader_uploads_the_tail_when_it_stops) {
  start(3);
  begin_outage();
  const LogIndex index = run(kSmall);
  ASSERT_TRUE(converge(*world, seconds(10)));
  const std::size_t last = (leader() + 1) % 3;
  EXPECT_LT(drain(last), milliseconds(100));
  for (const std::size_t other : {last + 1, last + 2}) world->crash(other % 3, {}, std::nullopt);
  world->run_for(seconds(1));
  end_outage();
  drain(last);
  EXPECT_TRUE(can_restore(index));
}

TEST_F(Archiving, a_short_disk_costs_the_backlog_but_no_write_and_not_the_history_before) {
  policy_.base_interval = seconds(5);
  start(1);
  const LogIndex before = run(kSmall);
  catch_up();
  world->machine(0).disk().set_capacity(32U << 20U);
  begin_outage();
  for (int i = 0; i < 20; ++i) {
    run(kLarge);
    run("DELETE FROM big");
  }
  end_outage();
  ASSERT_TRUE(until([&] { return archive().gaps == 1; }));
  catch_up();
  EXPECT_NE(archive().history, history_);
  EXPECT_EQ(archive().restorable_from, archive().base_time);
  world->run_for(policy_.retention - seconds(5));
  EXPECT_TRUE(can_restore(before));
  world->run_for(seconds(20));
  EXPECT_EQ(catalog().size(), 1U);
}

TEST_F(Archiving, a_deleted_log_object_is_a_gap_that_a_new_base_ends) {
  start(1);
  const LogIndex before = run(kSmall);
  catch_up();
  run(kSmall);
  catch_up();
  damage(catalog().at(0).logs.back(), true);
  const LogIndex after = run(kSmall);
  ASSERT_TRUE(until([&] { return archive().bases == 2; }, seconds(20)));
  EXPECT_EQ(archive().gaps, 1U);
  EXPECT_TRUE(can_restore(before) && can_restore(after));
  world->run_for(seconds(15));
  EXPECT_EQ(archive().restorable_from, archive().base_time);
  EXPECT_EQ(archive().bases, 2U);
  EXPECT_EQ(archive().error, "");
}

TEST_F(Archiving, a_corrupt_part_is_found_and_replaced_also_in_an_idle_cluster) {
  start(1);
  run(kLarge);
  const node::ObjectName base = catalog().at(0).bases.at(0);
  damage(base, false);
  ASSERT_TRUE(until([&] { return archive().bases == 2; }, seconds(30)));
  world->run_for(seconds(5));
  damage(catalog().at(0).parts.back(), false);
  ASSERT_TRUE(until([&] { return archive().bases == 3; }, policy_.retention + seconds(30)));
  world->run_for(seconds(100));
  EXPECT_EQ(archive().bases, 3U);
  EXPECT_EQ(catalog().at(0).bases.size(), 1U);
}

TEST_F(Archiving, a_leader_replaces_its_damaged_mark_and_reports_no_clone) {
  start(1);
  const auto mark = store().objects().lower_bound(std::string(kArchivePrefix) + ".leader-");
  ASSERT_TRUE(mark != store().objects().end() && mark->first.contains(".leader-"));
  std::string& bytes = mark->second.bytes;
  const std::string intact = bytes;
  for (std::size_t at = 0; at < intact.size(); ++at) {
    bytes[at] ^= 1;
    ASSERT_TRUE(until([&] { return bytes == intact; }, seconds(10))) << at;
  }
  EXPECT_EQ(archive().warning, "");
  expect_unbroken();
}

TEST_F(Archiving, a_listing_that_shows_nothing_is_an_error_and_causes_no_upload) {
  start(1);
  store().options().listing_delay = seconds(1000);
  const std::uint64_t uploaded = store().uploaded_bytes();
  world->run_for(seconds(100));
  EXPECT_TRUE(archive().error.contains("do not show objects")) << archive().error;
  EXPECT_EQ(store().uploaded_bytes(), uploaded);
  store().options().listing_delay = {};
  EXPECT_TRUE(until([&] { return archive().error.empty(); }, seconds(15)));
  expect_unbroken();
}

TEST_F(Archiving, a_target_that_loses_every_object_gets_ever_fewer_bases) {
  start(1);
  for (int i = 0; i < 6000; ++i) {
    while (!store().objects().empty())
      world->part<SimArchive>().damage(std::string(store().objects().begin()->first), true);
    world->run_for(milliseconds(100));
  }
  EXPECT_LE(archive().bases, 9U);
  EXPECT_TRUE(archive().error.contains("is damaged")) << archive().error;
}

TEST_F(Archiving, a_new_leader_finishes_the_base_of_the_old_one) {
  policy_.base_interval = seconds(20);
  start(3);
  run(kLarge);
  catch_up();
  store().options().bytes_per_second = 200'000;
  ASSERT_TRUE(until([&] { return store().uploaded_bytes() > 3'000'000; }, seconds(30)));
  const std::size_t old = leader();
  world->crash(old, {}, std::nullopt);
  ASSERT_TRUE(new_leader(old));
  run("UPDATE big SET b = id WHERE id % 100 = 0");
  ASSERT_TRUE(until([&] { return archive().bases == 1; }, seconds(30)));
  expect_unbroken();
  EXPECT_EQ(catalog().at(0).starts.size(), 2U);
}

TEST_F(Archiving, the_setting_for_foreign_keys_is_known_at_each_index) {
  start(1);
  const LogIndex before = run(kSmall);
  world->machine(0).as_step(
      [](node::Node& node) { node.change_settings({.foreign_keys = true}, [](Status) {}); });
  const LogIndex after = run(kSmall);
  catch_up();
  const node::ArchiveHistory history = catalog().at(0);
  EXPECT_EQ(history.foreign_keys_at(history.bases.at(0).first), false);
  EXPECT_EQ(history.foreign_keys_at(before), false);
  EXPECT_EQ(history.foreign_keys_at(after), true);
}

bool are_allocations_charged() {
  TurnWatch::take_longest();
  {
    const TurnWatch turn(true);
    ::operator delete(::operator new(1));
  }
  return TurnWatch::take_longest() > Duration{};
}

TEST_F(Archiving, many_objects_cause_no_long_task) {
  if (!are_allocations_charged()) GTEST_SKIP() << "a sanitizer has its own operator new";
  policy_.retention = seconds(1000);
  start(3);
  run(kSmall);
  catch_up();
  EXPECT_LT(elect_with_many_objects(), milliseconds(1));
}

TEST_F(Archiving, a_listing_on_the_event_loop_is_found) {
  if (!are_allocations_charged()) GTEST_SKIP() << "a sanitizer has its own operator new";
  const BugOn bug(bug_named("archive_lists_on_loop"));
  policy_.retention = seconds(1000);
  start(3);
  run(kSmall);
  catch_up();
  EXPECT_GT(elect_with_many_objects(), milliseconds(5));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
