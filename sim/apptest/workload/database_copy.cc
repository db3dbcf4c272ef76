#include "sim/apptest/workload/database_copy.h"

#include <sqlite3.h>

#include <cstddef>
#include <string_view>

#include "base/check.h"
#include "sim/machine/disk/disk.h"
#include "sim/report/replica_query.h"
#include "sql/database.h"
#include "sql/extensions.h"
#include "wire/page_entry.h"

namespace lockstep::sim {
namespace {

// Plain SQLite with this process's extensions. It reads `file` in place, so that a query costs only
// what it reads.
class BorrowingSqlite : public PlainSqlite {
 public:
  // `file` is marked as having no write-ahead log for as long as this object exists.
  explicit BorrowingSqlite(std::string& file)
      : file_(file), versions_(file.substr(kVersionsAt, kNoWal.size())) {
    file_.replace(kVersionsAt, kNoWal.size(), kNoWal);
    CHECK(sqlite3_deserialize(handle(), "main", reinterpret_cast<unsigned char*>(file.data()),
                              std::ssize(file), std::ssize(file),
                              SQLITE_DESERIALIZE_READONLY) == SQLITE_OK);
    CHECK(sql::add_extensions(handle(), nullptr).has_value());
  }
  ~BorrowingSqlite() { file_.replace(kVersionsAt, kNoWal.size(), versions_); }
  BorrowingSqlite(const BorrowingSqlite&) = delete;
  BorrowingSqlite& operator=(const BorrowingSqlite&) = delete;

 private:
  static constexpr std::size_t kVersionsAt = 18;
  static constexpr std::string_view kNoWal = "\1\1";

  std::string& file_;
  std::string versions_;
};

}  // namespace

std::string new_database() {
  SimDisk disk{Rng(1)};
  const auto database = sql::Database::open(disk, {});
  CHECK(database.has_value());
  return checkpointed_database(disk.contents("db.sqlite").value_or(""),
                               disk.contents("db.sqlite-wal").value_or(""));
}

bool DatabaseCopy::apply(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::pages) return false;
  const auto decoded = wire::decode_page_entry(entry.payload.view());
  CHECK(decoded.has_value());
  const wire::PageEntryHeader& header = decoded->header;
  if (header.begins && before_run_) file_ = std::move(*before_run_);
  if (header.begins || header.commits) before_run_.reset();
  if (header.begins && !header.commits) before_run_ = file_;
  if (header.begins && header.from_scratch) file_.clear();
  file_.resize(std::size_t{header.pages} * wire::kPageSize);
  for (const wire::PageChange& change : decoded->changes) {
    const std::size_t offset = (change.page - 1) * wire::kPageSize;
    wire::Page page;
    file_.copy(page.data(), page.size(), offset);
    CHECK(wire::apply_diff(change.diff, page));
    file_.replace(offset, page.size(), page.data(), page.size());
  }
  return header.commits && (!header.begins || !decoded->changes.empty());
}

void DatabaseCopy::read(const std::function<void(PlainSqlite& database)>& reader) {
  BorrowingSqlite database(before_run_ ? *before_run_ : file_);
  reader(database);
}

void DatabaseCopy::try_out(const std::function<void(PlainSqlite& database)>& writer) const {
  PlainSqlite database(before_run_ ? *before_run_ : file_);
  CHECK(sql::add_extensions(database.handle(), nullptr).has_value());
  writer(database);
}

}  // namespace lockstep::sim
