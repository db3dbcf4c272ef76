// Files that are sound, and not this folder's or not all of it: the start is refused, and writes
// nothing.
#include <map>

#include "sql/checksum/page_sums.h"
#include "storage/meta/at_rest.h"
#include "tests/sim/support/storage_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class BelongingDrama : public StorageDrama {
 protected:
  using Files = std::map<std::string, std::string>;

  // A cluster of its own name and terms has written much, and its machine 0 is off.
  void live(std::uint64_t seed, std::int64_t writes, std::size_t nodes = 3) {
    Swarm swarm = calm_swarm();
    swarm.nodes = nodes;
    swarm.node.raft.first_term_jump_max = 65'536;
    swarm.node.log.segment_bytes = 64u << 10;
    swarm.node.log_keep_entries = 1'000;
    begin(swarm, seed);
    write_many(*world->leader(), writes);
    world->run_for(milliseconds(200));
    world->machine(0).as_step([](node::Node& node) { node.snapshot({}, [](Result<bool>) {}); });
    world->run_for(milliseconds(200));
    write_many(*world->leader(), 40);
    world->crash(0, {}, std::nullopt);
  }
  // A lone machine that is off writes some more, and copies all into its main file.
  void live_on() {
    world->start_machine(0);
    ASSERT_TRUE(converge(*world, seconds(10)));
    write_many(0, 3);
    world->machine(0).as_step([](node::Node& node) { node.snapshot({}, [](Result<bool>) {}); });
    world->run_for(milliseconds(200));
    world->crash(0, {}, std::nullopt);
  }
  SimDisk& disk() { return world->machine(0).disk(); }
  Files files() {
    Files all;
    const auto names = disk().list();
    for (const std::string& name : *names) all[name] = *disk().contents(name);
    return all;
  }
  void expect_refusal(const std::string& words) {
    const Files before = files();
    world->start_machine(0);
    EXPECT_FALSE(runs(0));
    EXPECT_TRUE(violation().contains(words)) << violation();
    EXPECT_TRUE(files() == before);
  }
};

TEST_F(BelongingDrama, the_newest_segment_is_missed) {
  live(1, 5);
  const std::string newest = batches(0).back().file;
  ASSERT_NE(newest, batches(0).front().file);
  ASSERT_TRUE(disk().remove(newest));
  expect_refusal("has no file \"" + newest);
}

TEST_F(BelongingDrama, so_is_its_end) {
  live(1, 5);
  const Batch last = batches(0).back();
  disk().put(last.file, disk().contents(last.file)->substr(0, last.offset));
  expect_refusal(last.file + "\" has only " + std::to_string(last.offset) + " of its 65536 bytes");
}

// Two checkpoints later it names the same file of checksums, and entries would be applied twice.
TEST_F(BelongingDrama, an_older_manifest_or_database_is_known) {
  for (const bool is_manifest : {true, false}) {
    live(1, 5, 1);
    live_on();
    const Files older = files();
    live_on();
    live_on();
    for (const char* name : {"manifest", "db.sqlite", "sums-0", "sums-1"})
      if ((name == storage::kManifestName) == is_manifest) disk().put(name, older.at(name));
    expect_refusal("different backups or data directories");
  }
}

// As after an import, an image or an upgrade, until the next checkpoint.
TEST_F(BelongingDrama, so_are_files_without_a_stamp) {
  live(1, 5, 1);
  live_on();
  storage::DurableState older = *storage::look_at_manifest(disk()).value();
  live_on();
  ASSERT_TRUE(
      sql::PageSums::rebuild(disk(), *disk().open("db.sqlite", env::OpenMode::existing).value()));
  older.sums_file = 0;
  older.sums_stamp = 0;
  ASSERT_TRUE(storage::replace_manifest(disk(), older));
  world->start_machine(0);
  EXPECT_TRUE(violation().contains("db.sqlite does not match the file")) << violation();
}

TEST_F(BelongingDrama, so_is_a_log_that_ends_before_the_database) {
  live(1, 5, 1);
  live_on();
  Files older = files();
  live_on();
  for (const auto& [name, bytes] : files())
    if (name.starts_with("log-") && !older.contains(name)) (void)disk().remove(name);
  for (const auto& [name, bytes] : older)
    if (name.starts_with("log-") || name == "vote") disk().put(name, bytes);
  expect_refusal("one of them is an older copy");
}

// What was acknowledged is not written again, for a power loss may spoil that.
TEST_F(BelongingDrama, a_start_that_loses_power_costs_no_entry) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    live(seed, 5, 1);
    for (std::uint64_t operations = 0; operations < 25; ++operations) {
      world->machine(0).crash_in_job(operations, {.power = true, .loss = Loss::torn_512});
      if (world->machine(0).start()) world->machine(0).crash({});
    }
    world->start_machine(0);
    ASSERT_TRUE(converge(*world, seconds(10))) << violation();
    EXPECT_EQ(read(0, 1, check::Level::strong), std::to_string(value_));
  }
}

TEST_F(BelongingDrama, the_log_of_another_cluster_is_known) {
  live(2, 20);  // It has at least as many segments, so it replaces them all.
  const Files theirs = files();
  live(1, 5);
  for (const auto& [name, bytes] : theirs)
    if (name.starts_with("log-")) disk().put(name, bytes);
  expect_refusal("come from different data directories");
}

TEST_F(BelongingDrama, so_is_its_database) {
  live(2, 10);
  const Files theirs = files();
  live(1, 5);
  for (const char* name : {"manifest", "db.sqlite", "db.sqlite-wal", "sums-0", "sums-1"})
    disk().put(name, theirs.at(name));
  expect_refusal("does not match the Raft log");
}

TEST_F(BelongingDrama, and_one_that_came_as_an_image) {
  live(1, 5);
  storage::DurableState state = *storage::look_at_manifest(disk()).value();
  raft::Membership theirs;
  theirs.put({NodeId{"other"}, "other:1", true, "other:2"});
  theirs.cluster = {1, 2};
  state.image_membership = raft::encode(theirs);
  state.index = state.index + 1'000;
  ASSERT_TRUE(storage::replace_manifest(disk(), state));
  expect_refusal("it comes from another cluster (" + to_string(theirs.cluster));
}

TEST_F(BelongingDrama, an_imported_database_is_not_adopted_beside_a_log) {
  live(1, 5);
  storage::DurableState state = *storage::look_at_manifest(disk()).value();
  state.image_membership = raft::encode(raft::Membership{});
  ASSERT_TRUE(storage::replace_manifest(disk(), state));
  expect_refusal("was created by `lockstep import`");
}

TEST_F(BelongingDrama, somebodys_database_is_not_taken_for_damage) {
  live(1, 5);
  disk().put("db.sqlite", disk().contents("db.sqlite")->replace(18, 2, "\1\1"));
  expect_refusal("another program wrote it");
}

TEST_F(BelongingDrama, nor_is_a_file_that_is_no_database) {
  for (const std::size_t bytes : {11u, 10'000u}) {
    live(1, 5);
    disk().put("db.sqlite", std::string(bytes, 'x'));
    expect_refusal("another program wrote it");
  }
}

TEST_F(BelongingDrama, nor_a_database_that_is_written_as_ours_are) {
  live(1, 5);
  std::string theirs = disk().contents("db.sqlite")->substr(0, 100).replace(28, 4, {0, 0, 0, 99});
  theirs.resize(99 * 4096);
  constexpr char kLeafOfTable = 13;
  for (std::size_t at = 4096; at < theirs.size(); at += 4096) theirs[at] = kLeafOfTable;
  disk().put("db.sqlite", theirs);
  expect_refusal("another program wrote it");
}

TEST_F(BelongingDrama, but_half_a_page_and_a_spoilt_first_sector_are_of_a_checkpoint) {
  live(1, 5, 1);
  live_on();
  world->start_machine(0);
  ASSERT_TRUE(converge(*world, seconds(10)));
  ASSERT_TRUE(world->ask(0, {.method = "POST",
                             .target = "/db/execute",
                             .headers = {},
                             .body = R"j(["CREATE TABLE in_page_one(v)"])j"}));
  // The checkpoint ends where its manifest is durable, and nothing is copied yet.
  Subscription watching =
      world->on_sync.subscribe([this, syncs = 0](std::size_t, std::string_view file) mutable {
        if (file == storage::kManifestName && ++syncs == 2)
          world->crash_in_job(0, 0, {}, seconds(100));
      });
  snapshot_everywhere();
  watching.reset();
  ASSERT_GT(storage::look_at_manifest(disk()).value()->wal_frames, 0u);
  disk().put("db.sqlite", disk().contents("db.sqlite")->replace(0, 512, 512, 'x') + "half");
  world->start_machine(0);
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  EXPECT_EQ(read(0, 1, check::Level::strong), std::to_string(value_));
}

// With a member that never had what this one lost it would be a majority.
TEST_F(BelongingDrama, a_recovery_that_came_to_nothing_makes_no_loss_good) {
  for (const bool is_vote : {true, false}) {
    live(1, 5);
    ASSERT_TRUE(disk().remove(is_vote ? "vote" : batches(0).back().file));
    raft::Membership named;
    for (const std::size_t each : {0, 1})
      named.put({id(each), world->machine(each).raft_address()});
    for (const std::size_t each : {1, 2}) world->crash(each, {}, std::nullopt);
    world->recover_with(0, named);
    ASSERT_TRUE(world->machine(0).start());
    world->crash(0, {}, std::nullopt);
    world->recover_with(0, std::nullopt);
    expect_refusal("that recovery never took effect");
  }
}

TEST_F(BelongingDrama, nor_does_a_recovery_that_was_before_the_loss) {
  live(1, 5, 1);
  raft::Membership named;
  named.put({id(0), world->machine(0).raft_address()});
  world->recover_with(0, named);
  world->start_machine(0);
  ASSERT_TRUE(until([&] { return world->leader() && write(0, 1, 1); }));
  world->crash(0, {}, std::nullopt);
  const Batch last = batches(0).back();
  disk().put(last.file, disk().contents(last.file)->substr(0, last.offset));
  expect_refusal("since raft/peers.json took effect");
}

TEST_F(BelongingDrama, a_database_that_is_missed_in_the_middle_of_an_installation_is_fetched) {
  live(1, 5);
  storage::DurableState state = *storage::look_at_manifest(disk()).value();
  state.installing = true;
  ASSERT_TRUE(storage::replace_manifest(disk(), state));
  disk().flip_bit("db.sqlite", 100, 0);  // By which the judges know of a fault.
  ASSERT_TRUE(disk().remove("db.sqlite"));
  world->start_machine(0);
  EXPECT_TRUE(until([&] { return runs(0); }, seconds(20))) << violation();
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
