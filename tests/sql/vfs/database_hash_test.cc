// The hash of a database: equal wherever the same entries were applied, whatever happened between
// them; another one for another content; and kept up to date as if it were counted anew. Also what
// it rests on: which bytes of the pages are the same on every replica, and which are not.
#include "sql/vfs/database_hash.h"

#include <gtest/gtest.h>

#include "sql/checksum/page_term.h"
#include "sql/util/big_endian.h"
#include "tests/sql/support/generate.h"
#include "tests/sql/support/image_source.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::size_t kPage = 4096;

// Rows that take pages and give them back, in statements of which many fail when they have written
// much: what is rolled back leaves its traces in unused pages, and in pages that are used again.
std::string churn(Rng& rng) {
  const auto number = [&](std::uint64_t below) { return std::to_string(rng.below(below)); };
  const auto blob = [&] { return "randomblob(" + number(15'000) + ")"; };
  std::vector<Text> texts;
  for (std::uint64_t i = 0, count = rng.between(1, 4); i < count; ++i) {
    switch (rng.below(9)) {
      case 0:
      case 1:
        texts.push_back("INSERT INTO big(a,b) VALUES(" + number(60) + "," + blob() + ")");
        break;
      case 2:
        texts.push_back("INSERT INTO big(a,b) VALUES(" + number(60) + "," + blob() + "),(" +
                        number(60) + "," + blob() + "),(" + number(60) + "," + blob() + ")");
        break;
      case 3:
        texts.push_back("DELETE FROM big WHERE a % 5 = " + number(5));
        break;
      case 4:
        // Gives pages back and takes them again, and then fails on the last row.
        texts.push_back("UPDATE big SET b = randomblob(length(b) + " + number(5'000) +
                        "), a = CASE WHEN a = (SELECT max(a) FROM big) THEN (SELECT min(a) FROM "
                        "big) ELSE a END");
        break;
      case 5:
        texts.push_back("REPLACE INTO keyed(k,v) VALUES(randomblob(" + number(9'000) + "),1)");
        break;
      case 6:
        texts.push_back("DELETE FROM keyed WHERE rowid_ % 3 = " + number(3));
        break;
      case 7:
        texts.push_back(
            "UPDATE keyed SET k = randomblob(length(k)), v = CASE WHEN rowid_ = (SELECT "
            "max(rowid_) FROM keyed) THEN NULL ELSE v END");
        break;
      default:
        texts.push_back(
            "INSERT INTO big(b) SELECT randomblob(300) FROM (SELECT 1 FROM big LIMIT "
            "20) ");
    }
  }
  Options options{.transaction = rng.chance(1, 3), .seed = rng.next()};
  return command(texts, options);
}

std::vector<std::string> churning(Rng& rng, int count) {
  std::vector<std::string> commands{command(
      {"CREATE TABLE big(a INTEGER UNIQUE, b)",
       "CREATE TABLE keyed(k, v NOT NULL, rowid_ INTEGER DEFAULT (abs(random() % 1000)), PRIMARY "
       "KEY(k)) WITHOUT ROWID"})};
  for (int i = 0; i < count; ++i) commands.push_back(churn(rng));
  return commands;
}

struct Way {
  std::uint64_t batch_max = 1;
  bool restarts = false;
  bool checkpoints = false;
};

// Applies `commands`; the hash at every index that was the last of a batch.
std::map<std::uint64_t, std::uint64_t> apply_all(Rig& rig, const std::vector<std::string>& commands,
                                                 Rng rng, Way way) {
  std::map<std::uint64_t, std::uint64_t> hashes;
  for (std::size_t done = 0; done < commands.size();) {
    const std::uint64_t count =
        std::min<std::uint64_t>(rng.between(1, way.batch_max), commands.size() - done);
    const auto first = commands.begin() + static_cast<std::ptrdiff_t>(done);
    rig.batch({first, first + static_cast<std::ptrdiff_t>(count)});
    done += count;
    const DatabaseStatus status = rig.database->status();
    hashes[status.applied.value] = status.hash;
    const auto counted = rig.database->counted_hash();
    EXPECT_TRUE(counted);
    EXPECT_EQ(*counted, status.hash) << "after entry " << done;
    if (way.checkpoints && rng.chance(1, 3)) {
      EXPECT_TRUE(rig.database->checkpoint(rng.chance(1, 2) ? Checkpoint::restart_wal
                                                            : Checkpoint::beside_writer));
    }
    if (way.restarts && rng.chance(1, 4)) {
      EXPECT_TRUE(rig.database->durable_point());
      rig.options.seed = rng.next();
      rig.reopen();
      EXPECT_EQ(rig.database->status().hash, status.hash);
    }
  }
  return hashes;
}

std::string image_of(Rig& rig) {
  EXPECT_TRUE(rig.database->checkpoint(Checkpoint::beside_writer));
  EXPECT_EQ(rig.database->durable().wal_frames, 0u);
  return *rig.disk.contents("db.sqlite");
}

std::vector<bool> unused_pages(const std::string& image) {
  std::vector<bool> unused(image.size() / kPage + 1);
  for (std::size_t trunk = big32(image.data() + 32); trunk != 0;) {
    const char* const at = image.data() + (trunk - 1) * kPage;
    unused[trunk] = true;
    for (std::size_t i = 0; i < big32(at + 4); ++i) unused[big32(at + 8 + 4 * i)] = true;
    trunk = big32(at);
  }
  return unused;
}

// How many bytes two replicas' main files differ in, by where.
struct Differences {
  std::size_t counters = 0;
  std::size_t unused = 0;
  std::size_t gaps = 0;       // of b-tree pages, between pointers and cells
  std::size_t last_ends = 0;  // of last pages of values
  std::size_t others = 0;
};

void compare(const std::string& a, const std::string& b, Differences& found) {
  ASSERT_EQ(a.size(), b.size());
  const std::vector<bool> unused = unused_pages(a);
  ASSERT_EQ(unused, unused_pages(b));
  for (std::size_t i = 0; i < a.size(); ++i) {
    if (a[i] == b[i]) continue;
    const auto page = static_cast<std::uint32_t>(i / kPage + 1);
    const std::size_t at = i % kPage;
    const std::string_view bytes = std::string_view(a).substr((page - 1) * kPage, kPage);
    const PageParts parts = parts_of_page(page, bytes);
    const bool looked_at = (at >= parts.first_begin && at < parts.first_end) ||
                           (at >= parts.second_begin && at < parts.second_end);
    if (page == 1 && ((at >= 24 && at < 28) || (at >= 92 && at < 100)))
      ++found.counters;
    else if (unused[page])
      ++found.unused;
    else if (looked_at || page == 1)
      ++found.others;
    else if (parts.second_end > 0)
      ++found.gaps;
    else
      ++found.last_ends;
  }
}

// The bytes in which replicas differ whose hashes are equal at each index.
void look_at_seed(std::uint64_t seed, Differences& found) {
  Rng rng(seed);
  std::vector<std::string> commands = churning(rng, 60);
  for (auto& each : schema_commands()) commands.push_back(std::move(each));
  for (int i = 0; i < 60; ++i)
    commands.push_back(rng.chance(1, 2) ? churn(rng) : random_command(rng));

  Rig one({.seed = 1}, 1);
  const auto expected = apply_all(one, commands, Rng(0), {});
  ASSERT_EQ(expected.size(), commands.size());
  Rig batched({.seed = 2, .cache_pages = 10}, 2);
  const auto in_batches =
      apply_all(batched, commands, rng.derive("batches"), {.batch_max = 25, .checkpoints = true});
  Rig restarted({.seed = 3, .cache_pages = 50}, 3);
  const auto with_restarts = apply_all(restarted, commands, rng.derive("restarts"),
                                       {.batch_max = 6, .restarts = true, .checkpoints = true});
  for (const auto* hashes : {&in_batches, &with_restarts})
    for (const auto& [index, hash] : *hashes) ASSERT_EQ(hash, expected.at(index)) << index;
  compare(image_of(one), image_of(batched), found);
  compare(image_of(one), image_of(restarted), found);
  EXPECT_EQ(found.others, 0u);
}

class DatabaseHashes : public testing::TestWithParam<int> {};

TEST_P(DatabaseHashes, are_equal_however_the_entries_came) {
  Differences found;
  look_at_seed(static_cast<std::uint64_t>(GetParam()), found);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DatabaseHashes, testing::Range(1, 25));

// Each exception that page_term() makes is needed.
TEST(DatabaseHash, leaves_out_what_differs) {
  Differences found;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) look_at_seed(seed, found);
  EXPECT_GT(found.counters, 0u);
  EXPECT_GT(found.unused, 0u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
