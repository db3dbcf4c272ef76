#include "host/archive/restore_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/text/user_text.h"
#include "base/hash.h"
#include "host/archive/scratch_folder.h"
#include "host/archive/verify_command.h"
#include "host/archive/wall_time.h"
#include "host/extensions/extension_loader.h"
#include "node/archive/place.h"
#include "node/common/carried_settings.h"
#include "node/common/lineage.h"
#include "restore/archive/archived_settings.h"
#include "restore/undo/undo_text.h"

namespace lockstep::host {
namespace {

std::string listing_text(const restore::ArchiveSource& source,
                         const std::vector<node::ArchiveHistory>& histories) {
  const auto lineage = node::Lineage::read(source.store, source.prefix, node::kListingAttempts);
  if (!lineage) print_restore_message("warning: cannot read the lineage: " + lineage.error().text);
  std::string text;
  for (const node::ArchiveHistory& history : histories) {
    text += fmt::format("history {}\n", history.name);
    const auto ranges = history.ranges();
    for (const node::RestorableRange& range : ranges) {
      text += fmt::format("  {} to {}, index {} to {}\n", restore::time_text(range.from),
                          restore::time_text(range.until), range.first.value, range.last.value);
      if (range.last < node::state_index(*history.tail()))
        text += fmt::format("  gap: entry {} is missing\n", range.last.next().value);
    }
    for (const node::ObjectName& base : history.bases)
      if (const auto parts = history.parts_of(base); !parts)
        text += fmt::format("  damaged: {}\n", parts.error().text);
    if (ranges.empty()) text += "  nothing can be restored: no base is complete\n";
    const std::string facts = lineage ? lineage->describe(std::string(history.cluster())) : "";
    if (!facts.empty()) text += fmt::format("  lineage: {}\n", facts);
    const auto is_cloned = restore::records_clone(source, history.cluster());
    if (!is_cloned)
      print_restore_message("warning: cannot look for the record of a clone: " +
                            is_cloned.error().text);
    else if (*is_cloned)
      text += fmt::format("  clone: {}\n", restore::kCloneWarning);
  }
  return text;
}

void print_event_row(std::string_view time, std::string_view index, std::string_view before,
                     std::string_view size, std::string_view changes) {
  const std::string line =
      fmt::format("  {:<24} {:>9} {:>9} {:>9}  {}\n", time, index, before, size, changes);
  // A closed pipe is not an error worth reporting.
  std::fputs(line.c_str(), stdout);
  std::fflush(stdout);
}

void print_event(const restore::ArchiveEvent& event) {
  const std::uint64_t kib = event.bytes >> 10U;
  const std::uint32_t requests = event.requests.value_or(0);
  print_event_row(
      restore::time_text(event.time), to_string(event.index), to_string(event.before),
      kib < 10'240 ? fmt::format("{} KiB", kib) : fmt::format("{} MiB", kib >> 10U),
      api::escape_controls(fmt::format("{}{}{}", fmt::join(event.changes, "; "),
                                       requests > 1 ? fmt::format(" ({} requests)", requests) : "",
                                       event.is_time_exact ? "" : " (perhaps earlier)")));
}

// As restore::list_events(), but it goes on with later bases if the key of an object is missing.
Result<std::vector<std::string>> list_readable_events(
    OpenArchive& archive, node::ArchiveHistory history, const restore::EventQuery& query,
    env::File& scratch, const std::function<void(const restore::ArchiveEvent&)>& visit) {
  LogIndex visited;
  const auto visit_once = [&](const restore::ArchiveEvent& event) {
    if (event.index > visited) visit(event);
    visited = std::max(visited, event.index);
  };
  std::string failure;
  while (!history.bases.empty()) {
    auto skipped = restore::list_events(archive.source(), history, query, scratch, visit_once);
    if (skipped && !failure.empty())
      skipped->push_back(fmt::format("some events up to index {} are unknown: {}",
                                     history.bases.front().last.value, failure));
    if (skipped || skipped.error().code != Errc::invalid) return skipped;
    if (failure.empty()) failure = skipped.error().text;
    history.bases.erase(history.bases.begin());
  }
  if (failure.empty()) return {};
  return std::vector{fmt::format("events of history {} are unknown: {}", history.name, failure)};
}

// Counts the commits that --events leaves out.
struct OmittedCommits {
  std::uint64_t count = 0;
  std::uint64_t most_rows = 0;
  LogIndex last;  // Within one history, whose log may be replayed more than once.

  void add(LogIndex commit, std::uint64_t rows) {
    if (commit <= last) return;
    last = commit;
    ++count;
    most_rows = std::max(most_rows, rows);
  }

  // Scripts read the list, so this goes to standard error.
  void print() const {
    if (count == 0) return;
    std::fflush(stdout);
    print_restore_message(fmt::format(
        "the list omits {}, which deleted or updated up to {} of a table. Give --min-rows COUNT to "
        "list those that change at least COUNT rows, and --since TIME to shorten the list",
        restore::counted(count, "smaller commit"), restore::counted(most_rows, "row")));
  }
};

Status print_events(OpenArchive& archive, const restore::ArchiveListing& listing,
                    restore::EventQuery query) {
  OmittedCommits omitted;
  query.on_omitted = std::bind_front(&OmittedCommits::add, &omitted);
  TRY_ASSIGN(const auto scratch, ScratchFolder::create(""));
  TRY_ASSIGN(const auto file, scratch->disk().open("events", env::OpenMode::create));
  file->stay_in_memory();
  const node::ArchiveHistory* headed = nullptr;
  bool is_complete = true;
  for (const node::ArchiveHistory& history : listing.histories()) {
    if (query.since && history.newest_time() < *query.since) continue;
    omitted.last = {};
    const auto print = [&](const restore::ArchiveEvent& event) {
      archive.progress().clear();
      if (std::exchange(headed, &history) != &history) {
        std::printf("history %s\n", history.name.c_str());
        print_event_row("TIME", "INDEX", "BEFORE", "SIZE", "CHANGES");
      }
      print_event(event);
    };
    TRY_ASSIGN(const auto skipped, list_readable_events(archive, history, query, *file, print));
    archive.progress().clear();
    // No retention deletes the history of an earlier cluster, but its key may have been retired.
    if (!skipped.empty() && history.cluster() != listing.histories().back().cluster() &&
        history.newest_time() < wall_time_ago(archive.retention())) {
      print_restore_message(fmt::format(
          "warning: skipped events of history {}, which cannot be read. It belongs to another "
          "cluster and ended at {}, before the retention period, so you may delete it",
          history.name, restore::time_text(history.newest_time())));
      continue;
    }
    for (const std::string& stretch : skipped) print_restore_message(stretch);
    is_complete = is_complete && skipped.empty();
  }
  std::puts(headed == nullptr
                ? "found no schema change, load or large transaction"
                : "To reverse the row changes of an event and keep later writes, give its INDEX to "
                  "--undo-commit, with --cluster NODE.\n"
                  "For the database just before an event, give its BEFORE to --to-index.");
  omitted.print();
  return is_complete ? Status{} : fail(Errc::corrupt, "the list of events is incomplete");
}

// A SQLite file has no place for these settings. Scripts read the standard output.
void print_carried_settings(std::optional<node::CarriedSettings> settings) {
  if (!settings || settings == node::CarriedSettings{}) return;
  std::fflush(stdout);
  print_restore_message(
      fmt::format("the cluster had these settings on, which the file does not hold: {}. If you "
                  "start a cluster from the file, set them with POST /settings",
                  settings->names()));
}

// The file is complete, so a failure here is only a warning.
void print_archived_settings(OpenArchive& archive, const restore::ArchiveListing& listing,
                             const restore::ArchiveRestore& restored) {
  const auto found = restore::find_archived_settings(archive.source(), listing.histories(),
                                                     restored.history, restored.database.index);
  if (!found)
    return print_restore_message("warning: cannot read the cluster's settings: " +
                                 found.error().text);
  if (!found->warning.empty()) print_restore_message("warning: " + found->warning);
  print_carried_settings(found->settings);
}

// Sets `details` if the list of restorable points helps to understand the error.
Status use_archive(OpenArchive& archive, const RestoreOptions& options, std::string& details) {
  if (options.verify) return verify_archive(archive, options);
  TRY_ASSIGN(auto listing, restore::ArchiveListing::read(archive.source(), options.history));
  archive.progress().clear();
  if (options.events) return print_events(archive, listing, options.query);
  if (options.list) {
    std::fputs(listing_text(archive.source(), listing.histories()).c_str(), stdout);
    return {};
  }
  const auto restored = restore_to_file(archive, listing, options, options.output);
  if (!restored) {
    if (restored.error().code == Errc::refused || restored.error().code == Errc::corrupt)
      details = listing_text(archive.source(), listing.histories());
    return std::unexpected(restored.error());
  }
  const restore::RestoredDatabase& database = restored->database;
  fmt::print("restored {} to index {} ({}): {} pages, verified hash {}\n",
             api::escape_controls(options.output), database.index.value,
             restore::time_text(database.time), database.state.pages,
             hex_of(database.state.hash()));
  print_archived_settings(archive, listing, *restored);
  return {};
}

Status use_backup(BackupSource& backup, const RestoreOptions& options) {
  if (options.verify) return verify_backup(backup, options);
  FetchedBackup fetched;
  TRY(write_new_file(options.output, [&](env::File& file) -> Status {
    ProgressLine progress;
    TRY_ASSIGN(fetched, backup.fetch(file, progress));
    return {};
  }));
  if (fetched.objection) print_restore_message("warning: " + *fetched.objection);
  fmt::print("restored {} from the backup {}: {} bytes\n", api::escape_controls(options.output),
             api::escape_controls(fetched.name), fetched.bytes);
  print_carried_settings(fetched.settings);
  return {};
}

int report_restore_failure(const Error& error, int code, const std::string& details = "") {
  print_restore_message(error.text);
  std::fputs(details.c_str(), stderr);
  return code;
}

}  // namespace

int run_restore(std::span<const std::string_view> arguments) {
  const auto options = parse_restore_options(arguments);
  if (!options) return report_restore_failure(options.error(), 2);
  if (options->help) {
    fmt::print("{}", restore_usage());
    return 0;
  }
  if (const Status loaded = load_extensions(options->extensions_path); !loaded)
    return report_restore_failure(loaded.error(), 2);
  if (!options->backup.empty()) {
    auto backup = BackupSource::open(options->backup);
    if (!backup) return report_restore_failure(backup.error(), 2);
    const Status done = use_backup(*backup, *options);
    return done ? 0 : report_restore_failure(done.error(), 1);
  }
  const auto archive = OpenArchive::open(options->archive);
  if (!archive) return report_restore_failure(archive.error(), 2);
  std::string details;
  const Status done = use_archive(**archive, *options, details);
  (*archive)->progress().clear();
  return done ? 0 : report_restore_failure(done.error(), 1, details);
}

}  // namespace lockstep::host
