// The executor, the applier, the image lane and readers as real threads over one database: readers
// must never see half a transaction, nor may an image hold one. Run under ThreadSanitizer it also
// judges the locks.
#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "tests/sql/support/image_source.h"
#include "tests/sql/support/pipeline.h"
#include "tests/sql/support/thread_disk.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kWhole[] = "sum(v),count(*),min(length(b)) [,,] 0,3,3000; sum(v) [] 0";

// Every entry keeps the sum at zero.
std::string sum_command() {
  return command({"SELECT sum(v), count(*), min(length(b)) FROM t", "SELECT sum(v) FROM t"},
                 {.kind = wire::CommandKind::query, .transaction = true});
}

std::string first_command() {
  return command({"CREATE TABLE t(id INTEGER PRIMARY KEY, v, b)", "CREATE TABLE moves(n)",
                  "INSERT INTO moves VALUES(0)",
                  "INSERT INTO t VALUES(1,0,zeroblob(3000)),(2,0,zeroblob(3000)),"
                  "(3,0,zeroblob(3000))"});
}

std::string move_command(std::uint64_t i) {
  const std::string a = std::to_string(i % 3 + 1);
  const std::string b = std::to_string((i + 1) % 3 + 1);
  std::vector<Text> texts{"UPDATE t SET v=v+5, b=randomblob(3000) WHERE id=" + a,
                          "UPDATE t SET v=v-5 WHERE id=" + b, "UPDATE moves SET n=n+1"};
  // With these the transaction is a run, and the executor reads pages that are not in any cache.
  if (i % 7 == 0) texts.emplace_back("CREATE TABLE pad AS SELECT randomblob(60000)");
  if (i % 7 == 3) texts.emplace_back("DROP TABLE IF EXISTS pad");
  return command(texts, {.transaction = true, .seed = i});
}

// Stands in for the log between the executor and the applier. It holds about 8 entries.
class EntryQueue {
 public:
  void push(const std::vector<raft::Entry>& entries) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return entries_.size() < 8; });
    entries_.insert(entries_.end(), entries.begin(), entries.end());
    changed_.notify_all();
  }
  void close() {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    changed_.notify_all();
  }
  // Returns no entries once the queue is closed and empty.
  std::vector<raft::Entry> take() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !entries_.empty() || is_closed_; });
    changed_.notify_all();
    return std::exchange(entries_, {});
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<raft::Entry> entries_;
  bool is_closed_ = false;
};

// What a node that received the image would answer.
std::string installed(const Image& image) {
  ThreadDisk disk;
  if (auto staged = stage(disk, image); !staged) return staged.error().text;
  if (auto done = install_image(disk, image.label, membership_of("a")); !done)
    return done.error().text;
  auto database = Database::open(disk, {.seed = 2});
  if (!database) return database.error().text;
  auto reader = (*database)->new_reader();
  return reader ? show((*reader)->query(sum_command()).value()) : reader.error().text;
}

// Long steps, no row: what a limit of steps would let run for minutes.
constexpr char kSlow[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT count(*) FROM n "
    "WHERE hex(zeroblob(2000)) LIKE '%1' || i";

TEST(ReadTime, ends_a_query_that_yields_no_row_and_none_too_early) {
  ThreadDisk disk;
  const auto database = Database::open(disk, {.seed = 1});
  ASSERT_TRUE(database);
  const auto reader = (*database)->new_reader();
  ASSERT_TRUE(reader);
  const auto ask = [&](Duration timeout) {
    return show((*reader)
                    ->query(command({"SELECT 1", kSlow, "SELECT 2"},
                                    {.kind = wire::CommandKind::query, .timeout = timeout}))
                    .value());
  };
  std::atomic<bool> done = false;
  std::string shown;
  std::thread lane([&] {
    shown = ask(seconds(60));
    done = true;
  });
  // The hours before it began do not count, and the first word only begins its time.
  TimePoint now{std::chrono::hours(7)};
  int words = 0;
  for (; !done; ++words, now += seconds(25)) {
    (*reader)->tell_time(now);
    std::this_thread::sleep_for(milliseconds(20));
  }
  lane.join();
  EXPECT_EQ(shown, "1 [] 1; ?!query timeout; ?!query timeout");
  EXPECT_GE(words, 4);
  EXPECT_EQ(show((*reader)
                     ->query(command({"SELECT 3"},
                                     {.kind = wire::CommandKind::query, .timeout = seconds(60)}))
                     .value()),
            "3 [] 3");
}

class Threads : public testing::Test {
 protected:
  void SetUp() override {
    auto opened =
        Database::open(disk_, {.seed = 1, .cache_pages = 4, .overlay_pages = 6, .entry_pages = 8});
    ASSERT_TRUE(opened);
    database_ = std::move(*opened);
    ASSERT_TRUE(LocalWriter(*database_).write(first_command()));
    for (int i = 0; i < 2; ++i) {
      auto reader = database_->new_reader();
      ASSERT_TRUE(reader);
      readers_.push_back(std::move(*reader));
    }
  }
  void read_all_the_time(Reader& reader) {
    while (!stop_) {
      const auto shown = reader.query(sum_command());
      if (!shown || show(*shown) != kWhole) ++wrong_;
      ++reads_;
    }
  }
  // The image lane: everything it ever does, again and again.
  void keep_durable() {
    for (int i = 0; !stop_; ++i) {
      Status done;
      if (i % 4 == 0) done = database_->durable_point();
      if (i % 4 == 1) done = database_->checkpoint(Checkpoint::beside_writer);
      if (i % 4 == 2) {
        done = database_->checkpoint(Checkpoint::restart_wal);
        if (database_->status().wal_bytes < 100'000) ++restarts_;
      }
      if (i % 4 == 3) done = take_image();
      if (!done) ++wrong_;
      ++image_jobs_;
    }
  }
  // The execute worker, which runs ahead of the applier. Returns the number of moves.
  std::uint64_t execute_moves(Pipeline& pipeline, EntryQueue& queue) {
    std::uint64_t moves = 0;
    // On a busy machine it takes longer until the write-ahead file begins anew beside the reads.
    const auto enough = [&] {
      return moves >= 400 && reads_ >= 200 && image_jobs_ >= 24 && restarts_ > 0;
    };
    while (wrong_ == 0 && !enough() && moves < 400'000) {
      const auto batch = pipeline.propose({move_command(moves + 1), move_command(moves + 2)});
      if (!batch) {
        ADD_FAILURE() << batch.error().text;
        break;
      }
      moves += batch->results.size();
      queue.push(batch->entries);
    }
    queue.close();
    return moves;
  }
  Status take_image() {
    TRY_ASSIGN(const ImageLabel label, database_->pin_image());
    const Image image = fetch(*database_, label, 4096, [] {});
    database_->unpin_image();
    if (installed(image) != kWhole) ++wrong_;
    return {};
  }

  ThreadDisk disk_;
  std::unique_ptr<Database> database_;
  std::vector<std::unique_ptr<Reader>> readers_;
  std::atomic<bool> stop_ = false;
  std::atomic<int> reads_ = 0;
  std::atomic<int> image_jobs_ = 0;
  std::atomic<int> wrong_ = 0;
  std::atomic<int> restarts_ = 0;
};

TEST_F(Threads, see_whole_transactions_beside_executor_applier_checkpoints_and_images) {
  std::vector<std::thread> threads;
  for (auto& reader : readers_) threads.emplace_back([&] { read_all_the_time(*reader); });
  threads.emplace_back([&] { keep_durable(); });
  EntryQueue queue;
  std::uint64_t moves = 0;
  threads.emplace_back([&] {
    Pipeline pipeline(*database_, Term{1});
    moves = execute_moves(pipeline, queue);
  });
  std::string failed;
  std::uint64_t last = 0;
  for (auto entries = queue.take(); !entries.empty(); entries = queue.take()) {
    if (!failed.empty()) continue;
    last = entries.back().index.value;
    if (auto done = apply_all(*database_, entries); !done)
      failed = done.error().text;
    else if (database_->status().applied != LogIndex{last})
      failed = "status() is behind";
    if (!failed.empty()) ++wrong_;
  }
  stop_ = true;
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(failed, "");
  EXPECT_EQ(wrong_, 0);
  EXPECT_GT(restarts_, 0);  // although somebody reads at any moment
  const std::string count = command({"SELECT n FROM moves"}, {.kind = wire::CommandKind::query});
  EXPECT_EQ(show(readers_[0]->query(count).value()), "n [] " + std::to_string(moves));
  EXPECT_EQ(database_->counted_hash(), database_->status().hash);
  readers_.clear();
  ASSERT_TRUE(database_->durable_point());
  database_.reset();
  auto again = Database::open(disk_, {.seed = 3});
  ASSERT_TRUE(again);
  EXPECT_EQ((*again)->status().applied, LogIndex{last});
}

// Entries give the same pages whatever a checkpoint does to the WAL meanwhile.
TEST(ThreadsDeterminism, pages_do_not_depend_on_checkpoints_beside) {
  const Scenario scenario = make_scenario(400, 300);
  ThreadDisk disk;
  auto database = Database::open(disk, options_of(scenario, 1));
  ASSERT_TRUE(database);
  std::atomic<bool> stop = false;
  std::atomic<int> failed = 0;
  std::thread image_lane([&] {
    for (int i = 0; !stop; ++i) {
      const auto mode = i % 3 == 0 ? Checkpoint::restart_wal : Checkpoint::beside_writer;
      if (!(*database)->checkpoint(mode)) ++failed;
    }
  });
  for (const raft::Entry& one : scenario.entries) {
    if ((*database)->apply({&one, 1}))
      EXPECT_EQ((*database)->status().hash, scenario.hashes[one.index.value]) << one.index.value;
    else
      ++failed;
  }
  stop = true;
  image_lane.join();
  EXPECT_EQ(failed, 0);
  EXPECT_EQ((*database)->content_hash().value(), scenario.content.back());
}

TEST_F(Threads, interrupt_ends_the_query_under_way_and_no_other) {
  const std::string endless =
      command({"SELECT 1",
               "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT max(i) FROM n",
               "SELECT 2"},
              {.kind = wire::CommandKind::query, .transaction = true});
  std::thread other([&] {
    while (!stop_) readers_[0]->interrupt();
  });
  for (int i = 0; i < 50; ++i) {
    // It may come before the first statement, too.
    const std::string shown = show(readers_[0]->query(endless).value());
    const std::string end = std::string("?!") + kReadInterrupted;
    const bool good =
        shown == "1 [] 1; " + end + "; " + end || shown == end + "; " + end + "; " + end;
    EXPECT_TRUE(good) << shown;
  }
  stop_ = true;
  other.join();
  EXPECT_EQ(show(readers_[0]->query(sum_command()).value()), kWhole);
}

TEST_F(Threads, retiring_ends_an_endless_query) {
  std::atomic<bool> begun = false;
  std::thread other([&] {
    while (!begun) std::this_thread::yield();
    readers_[0]->retire();
  });
  begun = true;
  const std::string shown = show(readers_[0]
                                     ->query(command({"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
                                                      "SELECT i+1 FROM n) SELECT max(i) FROM n"},
                                                     {.kind = wire::CommandKind::query}))
                                     .value());
  other.join();
  EXPECT_EQ(shown, std::string("?!") + kReadInterrupted);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
