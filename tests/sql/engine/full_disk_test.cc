// The disk is full from any disk call of a scenario on, for a while. Entries that find no room have
// no effect, also in the middle of a run; once there is room, the same entries give the same
// pages and the same content. So it is if the process ends while the disk is full.
#include <gtest/gtest.h>

#include "tests/sql/support/scenario.h"

namespace lockstep::sql {
namespace THIS_FILE {

bool is_no_space(const Error& error) {
  return error.code == Errc::no_space;
}

class FullDisk {
 public:
  // `in_place`: overwriting needs room as well.
  FullDisk(const Scenario& scenario, std::uint64_t full_after, bool in_place)
      : scenario_(scenario),
        rng_(Rng(scenario.seed).derive("full", full_after)),
        below_(rng_.derive("disk")),
        disk_(below_),
        full_after_(full_after),
        in_place_(in_place) {
    disk_.before = [this](std::string_view, std::string_view) {
      if (!was_full_ && below_.operations() >= full_after_)
        below_.set_full(was_full_ = true, in_place_ ? sim::kCopyOnWrite : sim::RefusalSet{});
    };
  }

  // What went wrong; "" if nothing did.
  std::string run() {
    open(1);
    while (story_.empty() && applied() < scenario_.entries.size()) step();
    if (story_.empty() && content() != scenario_.content.back()) story_ = "ends elsewhere";
    return story_;
  }
  [[nodiscard]] bool was_full() const { return was_full_; }
  [[nodiscard]] int refused() const { return refused_; }

 private:
  std::uint64_t applied() { return database_->status().applied.value; }
  std::uint64_t content() { return database_->content_hash().value_or(0); }

  void open(std::uint64_t start) {
    auto opened = Database::open(disk_, options_of(scenario_, start));
    // The first start needs room for its files.
    if (!opened && is_no_space(opened.error()) && was_full_ && (start == 1 || in_place_)) {
      below_.set_full(false);
      opened = Database::open(disk_, options_of(scenario_, start));
    }
    if (opened)
      database_ = std::move(*opened);
    else
      story_ = "start " + std::to_string(start) + ": " + opened.error().text;
  }

  void step() {
    const std::uint64_t before = applied();
    const std::uint64_t count =
        std::min<std::uint64_t>(rng_.between(1, 6), scenario_.entries.size() - before);
    const auto entries = std::span(scenario_.entries).subspan(before, count);
    auto results = database_->apply(entries);
    for (int tries = 0; !results && is_no_space(results.error()) && tries < 3; ++tries) {
      refuse(before);
      if (tries > 0 && rng_.chance(1, 2)) below_.set_full(false);
      if (!story_.empty() || applied() != before) return;
      results = database_->apply(entries);
    }
    if (!results && is_no_space(results.error())) {
      below_.set_full(false);
      results = database_->apply(entries);
    }
    if (!results) return tell("apply: " + results.error().text);
    if (database_->status().hash != scenario_.hashes[applied()])
      tell("the hash differs after entry " + std::to_string(applied()));
    if (rng_.chance(1, 3)) settle(database_->durable_point());
    if (rng_.chance(1, 3)) settle(database_->checkpoint(Checkpoint::restart_wal));
  }

  // While the disk is full: the state is that of before; now and then the process ends.
  void refuse(std::uint64_t before) {
    ++refused_;
    if (applied() != before || content() != scenario_.content[before])
      tell("a refused batch had an effect");
    settle(database_->durable_point());
    settle(database_->checkpoint(Checkpoint::beside_writer));
    if (!rng_.chance(1, 4)) return;
    database_.reset();
    if (rng_.chance(1, 2))
      below_.kill_process();
    else
      below_.lose_power(sim::Loss::subset);
    open(++starts_);
    if (story_.empty() && content() != scenario_.content[applied()]) tell("restarts elsewhere");
  }

  void settle(const Status& status) {
    if (!status && !is_no_space(status.error())) tell("image lane: " + status.error().text);
  }
  void tell(const std::string& story) {
    if (story_.empty()) story_ = story;
  }

  const Scenario& scenario_;
  Rng rng_;
  sim::SimDisk below_;
  HookDisk disk_;
  const std::uint64_t full_after_;
  const bool in_place_;
  bool was_full_ = false;
  std::unique_ptr<Database> database_;
  std::uint64_t starts_ = 1;
  int refused_ = 0;
  std::string story_;
};

class Full : public testing::TestWithParam<int> {};

TEST_P(Full, refuses_batches_whole_and_loses_nothing) {
  const Scenario scenario = make_scenario(static_cast<std::uint64_t>(GetParam()) + 200, 55);
  std::uint64_t trials = 0;
  int refused = 0;
  for (std::uint64_t after = 0;; ++after) {
    FullDisk full(scenario, after, after % 3 == 0);
    const std::string story = full.run();
    if (!full.was_full()) break;
    ++trials;
    refused += full.refused();
    ASSERT_EQ(story, "") << "full after " << after;
  }
  count_crashes("full disk", trials);
  EXPECT_GT(trials, 100u);
  EXPECT_GT(refused, 100);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Full, testing::Range(1, 5));

// The request commits several SQLite transactions, and its journal, its copy for VACUUM and its
// pages all spill. Whichever write finds the disk full, all of the request is undone.
TEST(Full, disk_at_any_write_undoes_the_whole_request) {
  const std::string request = command(
      {"INSERT INTO t VALUES(0,0)", "VACUUM",
       "BEGIN; UPDATE t SET n=n+1; UPDATE t SET n=n+2 WHERE rowid>9; UPDATE t SET n=n+4; COMMIT"},
      {.key = "k"});
  int refused = 0;
  for (int writes = 0, left = -1; left < 0; ++writes) {
    Rig rig({.cache_pages = 4, .overlay_pages = 4, .entry_pages = 8});
    rig.run(
        {"CREATE TABLE t AS WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k+1 FROM i "
         "WHERE k<30) SELECT 0 AS n, randomblob(3000) AS b FROM i"});
    ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
    const std::uint64_t content = rig.content();
    left = writes;
    rig.disk.observe([&](std::string_view op, std::string_view, std::uint64_t, std::string_view) {
      if (op == "write" && left-- == 0) rig.disk.set_full(true, sim::kCopyOnWrite);
    });
    const auto written = rig.writer->write(request);
    rig.disk.observe(nullptr);
    rig.disk.set_full(false);
    if (!written) {
      ++refused;
      ASSERT_TRUE(is_no_space(written.error())) << writes << ": " << written.error().text;
      ASSERT_EQ(rig.content(), content) << writes;
    }
    const auto retried = rig.writer->write(request);
    ASSERT_TRUE(retried) << writes << ": " << retried.error().text;
    EXPECT_EQ(retried->first_done != LogIndex{}, written.has_value()) << writes;
    ASSERT_TRUE(rig.database->durable_point());
    rig.reopen();
    EXPECT_EQ(rig.query({"SELECT sum(n) FROM t"}), "sum(n) [] 199") << writes;
  }
  EXPECT_GT(refused, 20);
}

TEST(Full, table_of_row_ids_is_an_answer_and_no_full_disk) {
  Rig rig;
  rig.run({"CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, v)",
           "INSERT INTO a VALUES(9223372036854775807, 0)"});
  const auto shown = rig.batch(
      {command({"INSERT INTO a(v) VALUES(1)"}), command({"INSERT INTO a(id,v) VALUES(1,1)"})});
  EXPECT_EQ(shown, (std::vector<std::string>{"!database or disk is full", "(1,1)"}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
