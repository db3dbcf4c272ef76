// A page cache borrows memory only where that saves reads, and gives it back.
#include "sql/limits/cache_loan.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cstdint>
#include <memory>

#include "base/rng.h"
#include "sql/engine/reader.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::uint32_t kOwnPages = 100;
constexpr std::uint64_t kBudget = std::uint64_t{16} << 20U;

void miss_at_random(CacheLoan& loan, int misses) {
  Rng rng(1);
  for (int i = 0; i < misses; ++i) loan.note_miss(static_cast<std::uint32_t>(1 + rng.below(2000)));
}

TEST(CacheLoans, do_not_grow_for_scans) {
  MemoryBudget budget(kBudget);
  CacheLoan loan(&budget, kOwnPages);
  for (int scan = 0; scan < 5; ++scan)
    for (std::uint32_t page = 1; page < 2000; page += 2) EXPECT_FALSE(loan.note_miss(page));
  EXPECT_EQ(budget.used(), 0U);
}

TEST(CacheLoans, grow_later_for_a_reader_than_for_a_writer) {
  MemoryBudget budget(kBudget);
  CacheLoan reader(&budget, kOwnPages, CacheLoan::kReaderMisses);
  CacheLoan writer(&budget, kOwnPages, CacheLoan::kWriterMisses);
  miss_at_random(reader, 8'000);
  miss_at_random(writer, 8'000);
  EXPECT_EQ(reader.pages(), kOwnPages);
  EXPECT_GT(writer.pages(), kOwnPages);
}

TEST(CacheLoans, take_at_most_a_quarter_of_the_budget_and_return_it) {
  MemoryBudget budget(kBudget);
  CacheLoan loan(&budget, kOwnPages);
  miss_at_random(loan, 20'000);
  EXPECT_GT(loan.pages(), 5 * kOwnPages);
  EXPECT_GT(budget.used(), kBudget / 5);
  EXPECT_LE(budget.used(), kBudget / 4);
  EXPECT_TRUE(loan.end());
  EXPECT_EQ(loan.pages(), kOwnPages);
  EXPECT_EQ(budget.used(), 0U);
}

TEST(CacheLoans, give_way_to_a_request) {
  MemoryBudget budget(kBudget);
  CacheLoan loan(&budget, kOwnPages);
  miss_at_random(loan, 20'000);
  MemoryReservation request(&budget, MemoryFor::request);
  ASSERT_TRUE(request.grow_to(kBudget / 4 * 3));
  miss_at_random(loan, 100);
  EXPECT_EQ(loan.pages(), kOwnPages);
  EXPECT_EQ(budget.used(), request.bytes());
}

class IndexedTable : public Rig {
 public:
  explicit IndexedTable(bool may_borrow)
      : Rig({.cache_pages = 20,
             .overlay_pages = 4,
             .memory = may_borrow ? std::make_shared<MemoryBudget>(kBudget) : nullptr}) {
    run({"CREATE TABLE t(id INTEGER PRIMARY KEY, k)",
         "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000) "
         "INSERT INTO t SELECT i, hex(randomblob(30)) FROM n",
         "CREATE INDEX by_k ON t(k)"});
  }

  std::uint64_t disk_writes_of_delete() {
    const std::uint64_t before = disk.operations();
    EXPECT_EQ(run({"DELETE FROM t WHERE id % 2"}), "(10000,5000)");
    return disk.operations() - before;
  }

  int cache_misses_of_join() {
    EXPECT_EQ(query({"SELECT count(*) AS n FROM t a NOT INDEXED CROSS JOIN t b ON a.k = b.k"}),
              "n [] 10000");
    int misses = 0;
    int unused = 0;
    sqlite3_db_status(dynamic_cast<ConnectionReader&>(*reader).connection().handle(),
                      SQLITE_DBSTATUS_CACHE_MISS, &misses, &unused, 0);
    return misses;
  }
};

TEST(CacheLoans, spare_a_large_write_most_of_its_disk_writes) {
  IndexedTable table(true);
  EXPECT_LT(3 * table.disk_writes_of_delete(), IndexedTable(false).disk_writes_of_delete());
  EXPECT_EQ(table.options.memory->used(), 0U);
}

TEST(CacheLoans, spare_a_large_read_most_of_its_cache_misses) {
  IndexedTable table(true);
  EXPECT_LT(3 * table.cache_misses_of_join(), IndexedTable(false).cache_misses_of_join());
  EXPECT_EQ(table.options.memory->used(), 0U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
