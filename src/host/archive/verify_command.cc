#include "host/archive/verify_command.h"

#include <fmt/format.h>

#include "api/text/user_text.h"
#include "base/hash.h"
#include "base/sqlite_tables.h"
#include "host/archive/scratch_folder.h"
#include "host/archive/wall_time.h"
#include "restore/archive/verify.h"
#include "sql/restore/foreign_file.h"
#include "sql/util/file_layout.h"

namespace lockstep::host {
namespace {

Result<std::optional<std::uint64_t>> count_tables(ScratchFolder& scratch) {
  TRY_ASSIGN(const auto file, scratch.disk().open(sql::kMainName, env::OpenMode::existing));
  return count_sqlite_tables([&file](std::uint64_t offset, std::span<char> bytes) {
    return env::read_exactly(*file, offset, bytes).has_value();
  });
}

// Also warns if there is none, as in the backup of a file whose name was mistyped.
std::string report_tables(std::uint64_t tables) {
  if (tables == 0)
    print_restore_message("warning: the database has no tables, so restoring it deletes all data");
  return fmt::format("{} table{}", tables, tables == 1 ? "" : "s");
}

// Runs the checks of a load, with SQLite's full integrity check, and uses up the file. Returns the
// number of its tables.
Result<std::uint64_t> check_like_a_load(ScratchFolder& scratch, ProgressLine& progress) {
  TRY_ASSIGN(const std::optional<std::uint64_t> tables, count_tables(scratch));
  constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 40U;
  progress.show("running SQLite's integrity check");
  sql::DatabaseOptions options;
  options.cache_pages = 20'000;
  options.limits = {
      .steps_max = kUnlimited, .memory_bytes_max = kUnlimited, .result_bytes_max = kUnlimited};
  const Status checked = sql::adopt_file(scratch.disk(), options);
  progress.clear();
  if (checked && !tables) return fail(Errc::corrupt, "the schema of the database cannot be read");
  if (checked) return *tables;
  if (checked.error().code != Errc::refused) return std::unexpected(checked.error());
  return fail(Errc::corrupt, "a cluster would refuse the database: " + checked.error().text);
}

Status check_age(std::string_view what, WallTime time, const RestoreOptions& options) {
  if (!options.max_age) return {};
  return restore::check_age(what, time, wall_time_ago({}), *options.max_age);
}

}  // namespace

Status verify_archive(OpenArchive& archive, const RestoreOptions& options) {
  TRY_ASSIGN(const auto scratch, ScratchFolder::create(""));
  TRY_ASSIGN(auto file, scratch->disk().open(sql::kMainName, env::OpenMode::create));
  file->stay_in_memory();
  TRY_ASSIGN(const restore::ArchiveVerdict verdict,
             restore::verify_archive(archive.source(), options.history,
                                     wall_time_ago(archive.retention()), *file));
  file.reset();
  archive.progress().clear();
  for (const std::string& note : verdict.notes) print_restore_message("warning: " + note);
  for (const std::string& problem : verdict.problems) print_restore_message(problem);
  if (!verdict.problems.empty())
    return fail(Errc::corrupt,
                "the archive cannot be verified. --list shows what its names promise");
  std::uint64_t tables = 0;
  if (verdict.newest.state.pages > 0) {
    TRY_ASSIGN(tables, check_like_a_load(*scratch, archive.progress()));
  }
  TRY(check_age("the newest object of the archive", verdict.last_upload, options));
  fmt::print(
      "verified cluster {} from {} to {}: {}, {} base{} and the log up to index {}, hash {}\n",
      verdict.cluster, restore::time_text(verdict.from), restore::time_text(verdict.until),
      report_tables(tables), verdict.bases, verdict.bases == 1 ? "" : "s",
      verdict.newest.index.value, hex_of(verdict.newest.state.hash()));
  return {};
}

Status verify_backup(BackupSource& backup, const RestoreOptions& options) {
  ProgressLine progress;
  TRY_ASSIGN(const auto scratch, ScratchFolder::create(""));
  TRY_ASSIGN(auto file, scratch->disk().open(sql::kMainName, env::OpenMode::create));
  TRY_ASSIGN(const FetchedBackup fetched, backup.fetch(*file, progress));
  file.reset();
  if (fetched.objection) return fail(Errc::refused, *fetched.objection);
  TRY_ASSIGN(const std::uint64_t tables, check_like_a_load(*scratch, progress));
  if (options.max_age && !fetched.time)
    return fail(Errc::stale, "the target does not tell when the backup " + fetched.name +
                                 " was made, so --max-age cannot be checked");
  if (fetched.time) TRY(check_age("the backup " + fetched.name, *fetched.time, options));
  fmt::print("verified the backup {}{}: {}, {} bytes\n", api::escape_controls(fetched.name),
             fetched.time ? " of " + restore::time_text(*fetched.time) : "", report_tables(tables),
             fetched.bytes);
  return {};
}

}  // namespace lockstep::host
