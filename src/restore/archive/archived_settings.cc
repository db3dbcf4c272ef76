#include "restore/archive/archived_settings.h"

#include <fmt/format.h>

#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "node/archive/settings_record.h"
#include "node/common/lineage.h"

namespace lockstep::restore {
namespace {

// Each is the name of a history and a WRITER.
using ArchiveWriters = std::set<std::pair<std::string, std::uint64_t>>;

void add_writers_of(const node::ArchiveHistory& history, LogIndex index, ArchiveWriters& writers) {
  for (const node::ObjectName& log : history.logs)
    if (log.first <= index && index <= log.last) writers.emplace(history.name, log.writer);
  for (const node::ObjectName& base : history.bases)
    if (base.first == index) writers.emplace(history.name, base.writer);
}

}  // namespace

Result<ArchivedSettings> find_archived_settings(const ArchiveSource& source,
                                                const std::vector<node::ArchiveHistory>& histories,
                                                const std::string& history, LogIndex index) {
  const std::string_view cluster = std::string_view(history).substr(0, history.find('-'));
  ArchiveWriters own;
  ArchiveWriters others;
  for (const node::ArchiveHistory& each : histories)
    if (each.cluster() == cluster) add_writers_of(each, index, each.name == history ? own : others);
  // The log may have come from another history than the base. But after a start from old disks,
  // another history can also have other entries at the same indexes.
  const ArchiveWriters& writers = own.empty() ? others : own;

  const auto rank = [&history](const node::SettingsRecord& record) {
    return std::pair(record.history == history, record.first);
  };
  std::optional<node::SettingsRecord> earlier;
  for (int listing = 0; listing < node::kListingAttempts; ++listing) {
    TRY_ASSIGN(const auto records,
               node::list_settings_records(source.store, source.prefix, cluster));
    for (const node::SettingsRecord& record : records) {
      if (writers.contains({record.history, record.writer}))
        return ArchivedSettings{.settings = record.settings()};
      if (record.first <= index && (!earlier || rank(record) > rank(*earlier))) earlier = record;
    }
  }
  if (!earlier) return ArchivedSettings{};
  return ArchivedSettings{
      .settings = earlier->settings(),
      .warning = fmt::format(
          "the archive has no record of the cluster's settings at index {}, as when a node of "
          "release 0.7.0 or earlier has archived it. The last record is from index {}, and turns "
          "on: {}. If a setting was changed in between, correct it with POST /settings",
          index.value, earlier->first.value, earlier->settings().names())};
}

}  // namespace lockstep::restore
