#include "sql/restore/candidate.h"

#include <sqlite3.h>
#include <sqlite3_work.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "sql/sandbox/schema_nesting.h"
#include "sql/util/file_header.h"
#include "sql/util/nesting.h"

namespace lockstep::sql {
namespace {

// Some ten seconds, and more for a long file: 128 MiB of short rows take 254 million steps, with
// five indexes or without. Computed columns and partial indexes take steps for each row, and no
// bytes; but a short file has no right to keep all writes waiting as a long one does.
std::uint64_t steps_for(std::uint64_t bytes) {
  return std::min(20'000'000 + 32 * bytes, 600'000'000 + 2 * bytes);
}
constexpr int kGranularity = 1'000;
// As much as an entry's statements may hold.
constexpr std::uint64_t kMemoryBytesMax = 192u << 20;

}  // namespace

bool has_native_format(std::string_view header) {
  constexpr std::size_t kLargestRootAt = 52;  // 0: without a pointer map
  return page_bytes_of(header) == kPageBytes && header[kReservedAt] == 0 &&
         big32(header.data() + kLargestRootAt) == 0 && big32(header.data() + kEncodingAt) <= kUtf8;
}

std::string empty_native_file() {
  static_assert(kPageBytes == 0x1000);
  std::string page(kMagic);
  // Page size, rollback journal, no reserved bytes, the three payload fractions.
  page.append("\x10\x00\x01\x01\x00\x40\x20\x20", 8);
  page.resize(kPageBytes);
  page[kHeaderBytes] = '\x0d';      // The schema table is a leaf page,
  page[kHeaderBytes + 5] = '\x10';  // whose cell content area is empty.
  return page;
}

bool Candidate::open(const char* name, int flags, Connection& like) {
  sqlite3* opened = nullptr;
  const char* const vfs = like.vfs().name();
  // SQLite reads the first page at once.
  const int code = sqlite3_open_v2(name, &opened, SQLITE_OPEN_READWRITE | flags, vfs);
  db_ = Handle(opened, sqlite3_close);
  if (code != SQLITE_OK) return false;
  // What comes from memory that a connection has already would not be counted.
  CHECK(sqlite3_db_config(opened, SQLITE_DBCONFIG_LOOKASIDE, nullptr, 0, 0) == SQLITE_OK);
  authorizer_ = std::make_unique<Authorizer>(opened);
  is_open_ = Connection::equip(opened, chance_, budget_);
  return is_open_;
}

Candidate::Candidate(FileSize size, Connection& like, std::uint64_t seed)
    : chance_{.rng = Rng(seed)}, db_(nullptr, sqlite3_close) {
  if (!open(kCandidateName, SQLITE_OPEN_PRIVATECACHE, like)) return;
  budget_.start(steps_for(size.bytes), kGranularity);
  sqlite3_progress_handler(handle(), kGranularity, &StepBudget::on_step, &budget_);
  meter_.leave_out(lockstep_sqlite3_main_cache(handle()));
  check_nesting();
  // Whoever finds a mistake gives all of it up: nothing has to be undone.
  CHECK(sqlite3_db_config(handle(), SQLITE_DBCONFIG_DEFENSIVE, 0, nullptr) == SQLITE_OK);
  std::string ignored;
  ask("PRAGMA journal_mode=OFF", ignored);
  CHECK(sqlite3_db_config(handle(), SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr) == SQLITE_OK);
  // Looked at by the way, its pages are read in their order; fully, each index in that of its rows.
  const std::uint32_t pages = (size.bytes > kCheckedFully ? 200 : 2000) * kPageBytes /
                              std::max(kPageBytes, size.page_bytes);
  ask(("PRAGMA cache_size=" + std::to_string(pages)).c_str(), ignored);
  meter_.start(kMemoryBytesMax);
}

void Candidate::check_nesting() {
  meter_.start(kMemoryBytesMax);
  too_deep_ = try_out([](sqlite3* db, Authorizer& authorizer) {
    const TrustScope trust(authorizer, Trust::host);
    return too_deep_schema(db);
  });
}

std::string Candidate::ask(const char* sql, std::string& problem) {
  std::string value;
  if (problem.empty()) problem = too_deep_;
  if (!problem.empty()) return value;
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(db_.get(), sql, -1, &statement, nullptr);
  if (code == SQLITE_OK) code = sqlite3_step(statement);
  if (code == SQLITE_ROW) {
    const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
    if (text != nullptr) value = text;
  } else if (code != SQLITE_DONE) {
    problem = sqlite3_errmsg(db_.get());
  }
  sqlite3_finalize(statement);
  return value;
}

std::string Candidate::try_out(const std::function<std::string(sqlite3*, Authorizer&)>& look) {
  if (!too_deep_.empty()) return too_deep_;
  const TrustScope trust(*authorizer_, Trust::alone);
  authorizer_->begin_statement("pragma");
  const MeterScope metered(meter_);
  const ArmedScope armed(meter_, true);
  budget_.arm(true);
  std::string said = look(db_.get(), *authorizer_);
  budget_.arm(false);
  if (meter_.ran_out_of_stack()) return kNestedTooDeeply;
  return budget_.spent() ? "to check it takes too long" : said;
}

int Candidate::move_into(sqlite3* target) {
  constexpr int kSteps = 32;
  sqlite3_file* file = nullptr;
  CHECK(sqlite3_file_control(handle(), "main", SQLITE_FCNTL_FILE_POINTER, &file) == SQLITE_OK);
  sqlite3_backup* const copy = sqlite3_backup_init(target, "main", handle(), "main");
  if (copy == nullptr) return sqlite3_extended_errcode(target);
  // The first tells how many there are.
  int code = sqlite3_backup_step(copy, 1);
  while (code == SQLITE_OK) {
    // The overlay grows into the room, on the disk and in its cache, that this one leaves.
    const int pages = sqlite3_backup_pagecount(copy);
    discard_temp_pages(file, static_cast<std::uint64_t>(pages - sqlite3_backup_remaining(copy)));
    code = sqlite3_backup_step(copy, pages / kSteps + 1);
  }
  sqlite3_backup_finish(copy);
  return code;
}

}  // namespace lockstep::sql
