#include "sql/restore/candidate.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "sql/extensions.h"
#include "sql/sandbox/schema_nesting.h"
#include "sql/util/file_header.h"
#include "sql/util/nesting.h"

namespace lockstep::sql {
namespace {

std::unexpected<Error> no_memory_to_load() {
  return fail(Errc::busy, "server busy: not enough memory to load the database; try again later");
}

}  // namespace

bool LoadContext::keep_going() const {
  connection.budget().pause();
  return !interruption.asked();
}

Status LoadContext::check_resources() const {
  if (connection.is_fatal(SQLITE_OK)) return std::unexpected(connection.failure());
  if (refused_allocations() != refused_before) return no_memory_to_load();
  return {};
}

Result<std::unique_ptr<env::File>> scratch_file_with(const LoadContext& context,
                                                     std::string_view bytes) {
  constexpr Tunable<std::size_t> kStepBytes{"load_write_chunk_bytes", 1U << 20U};
  auto file = new_scratch_file(context.connection.files());
  for (std::size_t at = 0; at < bytes.size(); at += kStepBytes())
    TRY(file->write(at, bytes.substr(at, kStepBytes())));
  return file;
}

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

Candidate::Candidate(const LoadContext& context)
    : context_(context), db_(nullptr, close_connection) {}

Result<std::unique_ptr<Candidate>> Candidate::open(const LoadContext& context,
                                                   std::unique_ptr<env::File> file, FileSize size) {
  TRY(file->write(kJournalAt, "\1\1"));  // It has no WAL.
  context.connection.vfs().set_candidate({.file = std::move(file), .bytes = size.bytes});
  std::unique_ptr<Candidate> candidate(new Candidate(context));
  if (!candidate->connect()) {
    TRY(context.check_resources());
    return no_memory_to_load();
  }
  candidate->configure(size);
  return candidate;
}

bool Candidate::connect() {
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE;
  sqlite3* opened = nullptr;
  const int code =
      sqlite3_open_v2(kCandidateName, &opened, kFlags, context_.connection.vfs().name());
  db_.reset(opened);
  if (code != SQLITE_OK) return false;
  authorizer_ = std::make_unique<Authorizer>(opened);
  return true;
}

void Candidate::configure(FileSize size) {
  const RequestLimits& limits = context_.options.limits;
  budget_.start(limits.write_steps_max, StepBudget::kUntimed);
  budget_.watch(&context_.interruption);
  budget_.offer_processor(context_.options.yield_in_write);
  sqlite3_progress_handler(handle(), StepBudget::kUntimed, &StepBudget::on_step, &budget_);
  functions_.begin(handle(), context_.command);
  meter_.attach(handle());
  meter_.watch(&context_.interruption);
  meter_.leave_out(main_cache_of(handle()));
  meter_.start(limits.memory_bytes_max);
  schema_problem_ = try_out([](sqlite3* db, Authorizer& authorizer) {
    const TrustScope trust(authorizer, Trust::host);
    return too_deep_schema(db);
  });
  if (!schema_problem_.empty()) return;
  // This may load the schema.
  if (!Connection::equip(handle(), functions_, budget_)) {
    schema_problem_ = sqlite3_errmsg(handle());
    return;
  }
  if (const Status added = add_extensions(handle(), authorizer_.get()); !added) {
    schema_problem_ = added.error().text;
    return;
  }
  // A quick check reads the pages in order, and a full one jumps about in each index.
  const std::uint32_t pages = (size.bytes > kCheckedFully() ? 200 : 2000) * kPageBytes /
                              std::max(kPageBytes, size.page_bytes);
  // After an error the whole file is discarded, so it needs no journal. If these statements fail,
  // so does the check.
  const std::string settings =
      "PRAGMA journal_mode=OFF; PRAGMA cache_size=" + std::to_string(pages);
  CHECK(sqlite3_db_config(handle(), SQLITE_DBCONFIG_DEFENSIVE, 0, nullptr) == SQLITE_OK);
  sqlite3_exec(handle(), settings.c_str(), nullptr, nullptr, nullptr);
  CHECK(sqlite3_db_config(handle(), SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr) == SQLITE_OK);
  meter_.start(limits.memory_bytes_max);
}

std::string Candidate::try_out(const std::function<std::string(sqlite3*, Authorizer&)>& look) {
  if (!schema_problem_.empty()) return schema_problem_;
  const TrustScope trust(*authorizer_, Trust::alone);
  authorizer_->begin_statement("pragma");
  const MeterScope metered(meter_);
  const ArmedScope armed(meter_, true);
  budget_.arm(true);
  std::string said = look(db_.get(), *authorizer_);
  budget_.arm(false);
  if (meter_.ran_out_of_stack()) return kNestedTooDeeply;
  return budget_.spent() || context_.interruption.must_end() ? "execute timeout" : said;
}

int Candidate::move_into(sqlite3* target) {
  constexpr Tunable<int> kPagesPerStep{"load_pages_per_step", 1024};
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
    code = context_.keep_going() ? sqlite3_backup_step(copy, kPagesPerStep()) : SQLITE_INTERRUPT;
  }
  sqlite3_backup_finish(copy);
  return code;
}

}  // namespace lockstep::sql
