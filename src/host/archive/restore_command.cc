#include "host/archive/restore_command.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/text/go_time.h"
#include "api/text/user_text.h"
#include "base/hash.h"
#include "host/archive/archive_config.h"
#include "host/archive/restore_options.h"
#include "host/disk/posix_disk.h"
#include "node/archive/restore.h"

namespace lockstep::host {
namespace {

using Histories = std::vector<node::ArchiveHistory>;

std::string instant_text(WallTime time) {
  return api::format_rfc3339(time.unix_ms / 1000,
                             static_cast<std::uint32_t>(time.unix_ms % 1000) * 1'000'000);
}

std::string listing(const Histories& histories) {
  std::string text;
  for (const node::ArchiveHistory& history : histories) {
    text += fmt::format("history {}\n", history.name);
    const auto ranges = history.ranges();
    for (const node::RestorableRange& range : ranges) {
      text += fmt::format("  {} to {}, index {} to {}\n", instant_text(range.from),
                          instant_text(range.until), range.first.value, range.last.value);
      if (range.last < node::state_index(*history.tail()))
        text += fmt::format("  gap: entry {} is missing\n", range.last.next().value);
    }
    for (const node::ObjectName& base : history.bases)
      if (const auto parts = history.parts_of(base); !parts)
        text += fmt::format("  damaged: {}\n", parts.error().text);
    if (ranges.empty()) text += "  nothing can be restored: no base is complete\n";
  }
  return text;
}

bool can_restore(const node::ArchiveHistory& history, const node::RestorePoint& point) {
  return std::ranges::any_of(history.ranges(), [&point](const node::RestorableRange& range) {
    return point.index ? range.first <= *point.index && *point.index <= range.last
                       : range.from <= *point.time && *point.time <= range.until;
  });
}

// Never guesses between histories. For --latest, it also sets the point.
Result<const node::ArchiveHistory*> choose_history(const Histories& histories,
                                                   RestoreOptions& options) {
  const node::ArchiveHistory& newest = histories.back();
  if (!std::ranges::all_of(histories,
                           [&](auto& each) { return each.cluster() == newest.cluster(); }))
    return fail(Errc::refused, "the archive holds several clusters: choose one with --history");
  if (options.latest && newest.tail() != nullptr)
    options.point.index = node::state_index(*newest.tail());
  if (options.latest && !(options.point.index && can_restore(newest, options.point)))
    return fail(Errc::not_found,
                "the end of the newest history cannot be restored: choose an "
                "earlier point with --to-time or --to-index");
  std::vector<const node::ArchiveHistory*> found;
  for (const node::ArchiveHistory& history : histories) {
    if (options.latest ? history.newest_time() >= newest.ranges().front().from
                       : can_restore(history, options.point))
      found.push_back(&history);
  }
  if (found.size() == 1) return found.front();
  if (found.size() > 1)
    return fail(Errc::refused, "several histories hold that point: choose one with --history");
  if (options.point.time && *options.point.time > newest.newest_time())
    return fail(Errc::not_found,
                "the archive ends before that time: use --latest for its last transaction");
  return fail(Errc::not_found, "that point is not in the archive: choose one that is listed");
}

// SQLite would apply a journal or WAL that it finds beside the new file.
Status check_output_is_new(const std::string& output) {
  for (const char* suffix : {"", "-wal", "-journal"}) {
    std::error_code ignored;
    if (std::filesystem::exists(std::filesystem::symlink_status(output + suffix, ignored)))
      return fail(Errc::exists, output + suffix + " exists: remove it, or choose another name");
  }
  return {};
}

Result<node::RestoredDatabase> write_output(const node::ArchiveHistory& history,
                                            const RestoreOptions& options, ArchiveStore& store) {
  TRY(check_output_is_new(options.output));
  const std::filesystem::path path(options.output);
  const std::string folder = path.has_parent_path() ? path.parent_path() : ".";
  const int directory = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0)
    return fail(Errc::io, fmt::format("cannot open {}: {}", folder, std::strerror(errno)));
  PosixDisk disk(folder, directory, -1);
  const std::string partial = fmt::format("restore-{}.part", ::getpid());
  auto restored = [&]() -> Result<node::RestoredDatabase> {
    TRY_ASSIGN(const auto file, disk.open(partial, env::OpenMode::create));
    TRY(file->truncate(0));
    const auto read = [&store](const std::string& name) { return store.get(name); };
    TRY_ASSIGN(const auto database, node::restore_archive(history, options.point, read, *file));
    TRY(file->sync());
    TRY(check_output_is_new(options.output));
    if (::renameat(directory, partial.c_str(), AT_FDCWD, options.output.c_str()) != 0)
      return fail(Errc::io,
                  fmt::format("cannot create {}: {}", options.output, std::strerror(errno)));
    TRY(disk.sync_dir());
    return database;
  }();
  if (!restored) std::ignore = disk.remove(partial);
  return restored;
}

int report_restore_failure(const Error& error, int code, const std::string& details = "") {
  std::fprintf(stderr, "lockstep restore: %s\n%s", api::escape_controls(error.text).c_str(),
               details.c_str());
  return code;
}

}  // namespace

int run_restore(std::span<const std::string_view> arguments) {
  auto options = parse_restore_options(arguments);
  if (!options) return report_restore_failure(options.error(), 2);
  if (options->help) {
    fmt::print("{}", restore_usage());
    return 0;
  }
  auto config = read_archive_config(options->archive, StoreAccess::read, 1);
  if (!config) return report_restore_failure(config.error(), 2);
  ArchiveStore& store = config->stores.front();
  const auto names = store.list(options->history);
  if (!names) return report_restore_failure(names.error(), 1);
  const Histories histories = node::read_catalog(*names);
  if (histories.empty()) {
    const std::string which =
        options->history.empty() ? "" : " that begins with " + options->history;
    return report_restore_failure(
        {Errc::not_found, fmt::format("found no history{} in {}", which, store.describe())}, 1);
  }
  if (options->list) {
    fmt::print("{}", listing(histories));
    return 0;
  }
  const auto history = choose_history(histories, *options);
  if (!history) return report_restore_failure(history.error(), 1, listing(histories));
  const auto restored = write_output(**history, *options, store);
  if (!restored) return report_restore_failure(restored.error(), 1);
  fmt::print("restored {} to index {} ({}): {} pages, verified hash {}\n",
             api::escape_controls(options->output), restored->index.value,
             instant_text(restored->time), restored->state.pages, hex_of(restored->state.hash()));
  return 0;
}

}  // namespace lockstep::host
