#include "migration/snapshots.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "migration/snapshot_id.h"
#include "sql/util/file_header.h"

namespace lockstep::migration {
namespace {

using Names = std::vector<std::string>;

constexpr char kReapPlan[] = "REAP_PLAN";

bool has(const Names& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// Complete ones alone, the oldest first; nothing of their files yet.
Result<std::vector<Snapshot>> complete_in(Source& source, const std::string& folder,
                                          const Names& names) {
  std::vector<SnapshotId> ids;
  for (const std::string& name : names) {
    auto id = parse_snapshot_id(name);
    if (!id) continue;
    const auto meta = source.open(folder + "/" + name + "/meta.json");
    if (meta) ids.push_back(std::move(*id));
    if (!meta && meta.error().code != Errc::not_found) return std::unexpected(meta.error());
  }
  std::ranges::sort(ids);
  std::vector<Snapshot> snapshots;
  for (const SnapshotId& id : ids)
    snapshots.push_back(
        {.id = id.name, .at = id.at(), .folder = folder + "/" + id.name, .main = {}});
  return snapshots;
}

Result<bool> is_database(Source& source, const std::string& path) {
  const auto file = source.open(path);
  if (!file && file.error().code == Errc::not_found) return false;
  if (!file) return std::unexpected(file.error());
  std::string magic(sql::kMagic.size(), '\0');
  TRY_ASSIGN(const std::size_t got, (*file)->read(0, std::span<char>(magic)));
  return got == magic.size() && magic == sql::kMagic;
}

Status find_files_of_7(Source&, const Names&, std::vector<Snapshot>& snapshots) {
  for (Snapshot& each : snapshots) {
    each.main = each.folder + "/state.bin";
    each.form = Snapshot::Form::state;
  }
  return {};
}

// Of a snapshot that was cut short the database has the name of the one before, or has not taken in
// the write-ahead file yet.
Status find_files_of_8(Source& source, const Names& names, std::vector<Snapshot>& snapshots) {
  std::string before;
  for (Snapshot& each : snapshots) {
    each.main = each.folder + ".db";
    TRY_ASSIGN(const bool has_own, is_database(source, each.main));
    if (!has_own && !before.empty()) each.main = before;
    if (has(names, each.id + ".db-wal")) each.wals.push_back(each.folder + ".db-wal");
    before = each.folder + ".db";
  }
  return {};
}

Status find_files_of_10(Source& source, const Names& names, std::vector<Snapshot>& snapshots) {
  if (has(names, kReapPlan))
    return fail(Errc::refused,
                "rqlite stopped while it was reaping snapshots. Start rqlite 10 on it once "
                "more, stop it, then import again");
  std::string main;
  Names wals;
  for (Snapshot& each : snapshots) {
    TRY_ASSIGN(const Names files, source.list(each.folder));
    if (has(files, "data.db")) {
      main = each.folder + "/data.db";
      wals.clear();
    }
    for (const std::string& file : files)
      if (file.ends_with(".wal")) wals.push_back(each.folder + "/" + file);
    each.main = main;
    each.wals = wals;
    each.has_sums = true;
  }
  std::erase_if(snapshots, [](const Snapshot& each) { return each.main.empty(); });
  return {};
}

struct Layout {
  const char* folder;
  const char* version;
  Status (*find_files)(Source&, const Names&, std::vector<Snapshot>&);
};
// The newest first: an upgrade removes the older folder once it is done with it.
constexpr std::array kLayouts = {Layout{"wsnapshots", "10", &find_files_of_10},
                                 Layout{"rsnapshots", "8 or 9", &find_files_of_8},
                                 Layout{"snapshots", "7", &find_files_of_7}};

}  // namespace

Result<Snapshots> find_snapshots(Source& source) {
  Snapshots found;
  for (const Layout& layout : kLayouts) {
    const auto names = source.list(layout.folder);
    if (!names && names.error().code == Errc::not_found) continue;
    if (!names) return std::unexpected(names.error());
    if (found.version.empty()) found.version = layout.version;
    TRY_ASSIGN(std::vector<Snapshot> snapshots, complete_in(source, layout.folder, *names));
    TRY(layout.find_files(source, *names, snapshots));
    if (snapshots.empty()) continue;
    std::ranges::reverse(snapshots);
    found.newest_first = std::move(snapshots);
    return found;
  }
  return found;
}

}  // namespace lockstep::migration
