// SQLite never uses the page at 1 GiB. The database grows across it and shrinks back, on a main
// file whose header claims almost 1 GiB of pages that belong to no table and read as zeros.
#include <gtest/gtest.h>

#include <algorithm>

#include "sql/engine/batch_executor.h"
#include "sql/pages/page_applier.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::uint32_t kFirstSize = kLockPage - 3;

// The executor and the applier without a Database around them, which would checksum 1 GiB.
class LockPage : public testing::Test {
 protected:
  LockPage() {
    std::string main = made_by_sqlite("CREATE TABLE t(v)");
    constexpr std::size_t kSizeAt = 28;
    for (std::size_t i = 0; i < 4; ++i)
      main[kSizeAt + i] = static_cast<char>(kFirstSize >> (24 - 8 * i));
    main[18] = main[19] = 2;
    disk.put("main", main);
    disk.put("wal", "");
    // The version and the "initialized" flag of an empty wal-index.
    auto* const index = static_cast<std::uint32_t*>(files.locks().map(mapping, 0, true));
    index[0] = 3'007'000;
    index[3] = 1;
    wal.emplace(files, open("wal"), 1);
    pages.emplace(open("main"), open("wal"), WalContents{}, state_of(kFirstSize, 0), 16);
    pages->advance(state_of(kFirstSize, pages->compute_hash().value()), {}, {});
    applier.emplace(*pages, *wal);
  }
  ~LockPage() override { files.locks().unmap(mapping); }

  static PageState state_of(std::uint32_t size, std::uint64_t hash) {
    PageState state;
    state.pages = size;
    state.hash = hash;
    return state;
  }
  std::unique_ptr<env::File> open(const char* name) {
    return disk.open(name, env::OpenMode::existing).value();
  }

  // A new executor each time, so that it reads what the applier has written.
  std::string run(const std::vector<Text>& texts) {
    BatchExecutor executor(files, shared, *pages, options, Term{1});
    const std::string bytes = command(texts, {.kind = wire::CommandKind::request});
    const WriteRequest request{.command = bytes};
    const auto executed = executor.execute({&request, 1}, LogIndex{1}, {});
    if (!executed) return "failed: " + executed.error().text;
    entries = 0;
    for (bool commits = false; !commits; ++entries) {
      SealedEntry sealed = executor.seal(LogIndex{1}).value();
      commits = sealed.commits;
      const raft::Entry next = entry(1, std::move(sealed.payload));
      const wire::PageEntry decoded = wire::decode_page_entry(next.payload.view()).value();
      EXPECT_EQ(std::ranges::count(decoded.changes, kLockPage, &wire::PageChange::page), 0);
      if (const auto applied = applier->apply({&next, 1}); !applied)
        return "failed: " + applied.error().text;
    }
    EXPECT_EQ(pages->compute_hash().value(), pages->state().hash);
    return show(executed->results.at(0));
  }

  sim::SimDisk disk{Rng(1)};
  const DatabaseOptions options{.entry_pages = 2};
  DatabaseFiles files{disk};
  LockHolder mapping;
  Shared shared;
  std::optional<WalWriter> wal;
  std::optional<AppliedPages> pages;
  std::optional<PageApplier> applier;
  int entries = 0;  // Of the last request.
};

TEST_F(LockPage, is_skipped_when_the_database_grows_and_shrinks) {
  const std::string value = "replace(hex(zeroblob(4000)),'00','0123456789')";
  ASSERT_EQ(run({"INSERT INTO t VALUES(" + value + ")"}), "(1,1)");
  EXPECT_GT(pages->state().pages, kLockPage);
  EXPECT_EQ(run({"SELECT v=" + value + " AS same FROM t", "VACUUM"}), "same [] 1; (1,1)");
  EXPECT_LT(pages->state().pages, 20U);
  EXPECT_GT(entries, 30);  // Even without diffs, an entry covers a bounded number of pages.
  EXPECT_EQ(run({"SELECT v=" + value + " AS same FROM t", "PRAGMA integrity_check"}),
            "same [] 1; integrity_check [] 'ok'");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
