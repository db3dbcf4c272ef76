#include "host/archive/verify_command.h"

#include <fmt/format.h>

#include "api/text/user_text.h"
#include "base/hash.h"
#include "host/archive/scratch_folder.h"
#include "host/archive/wall_time.h"
#include "restore/archive/verify.h"
#include "sql/restore/foreign_file.h"
#include "sql/util/file_layout.h"

namespace lockstep::host {
namespace {

// Runs the checks of a load, with SQLite's full integrity check, and uses up the file.
Status check_like_a_load(ScratchFolder& scratch, ProgressLine& progress) {
  constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 40U;
  progress.show("running SQLite's integrity check");
  sql::DatabaseOptions options;
  options.cache_pages = 20'000;
  options.limits = {
      .steps_max = kUnlimited, .memory_bytes_max = kUnlimited, .result_bytes_max = kUnlimited};
  const Status checked = sql::adopt_file(scratch.disk(), options);
  progress.clear();
  if (checked || checked.error().code != Errc::refused) return checked;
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
  if (verdict.newest.state.pages > 0) TRY(check_like_a_load(*scratch, archive.progress()));
  TRY(check_age("the newest object of the archive", verdict.last_upload, options));
  fmt::print("verified cluster {} from {} to {}: {} base{} and the log up to index {}, hash {}\n",
             verdict.cluster, restore::time_text(verdict.from), restore::time_text(verdict.until),
             verdict.bases, verdict.bases == 1 ? "" : "s", verdict.newest.index.value,
             hex_of(verdict.newest.state.hash()));
  return {};
}

Status verify_backup(BackupSource& backup, const RestoreOptions& options) {
  ProgressLine progress;
  TRY_ASSIGN(const auto scratch, ScratchFolder::create(""));
  TRY_ASSIGN(auto file, scratch->disk().open(sql::kMainName, env::OpenMode::create));
  TRY_ASSIGN(const FetchedBackup fetched, backup.fetch(*file, progress));
  file.reset();
  if (fetched.objection) return fail(Errc::refused, *fetched.objection);
  TRY(check_like_a_load(*scratch, progress));
  if (options.max_age && !fetched.time)
    return fail(Errc::stale, "the target does not tell when the backup " + fetched.name +
                                 " was made, so --max-age cannot be checked");
  if (fetched.time) TRY(check_age("the backup " + fetched.name, *fetched.time, options));
  fmt::print("verified the backup {}{}: {} bytes\n", api::escape_controls(fetched.name),
             fetched.time ? " of " + restore::time_text(*fetched.time) : "", fetched.bytes);
  return {};
}

}  // namespace lockstep::host
