// Finds the settings that a cluster had at an index of its archive
// (node/archive/settings_record.h).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "node/archive/catalog.h"
#include "node/common/carried_settings.h"
#include "restore/archive/archive_source.h"

namespace lockstep::restore {

struct ArchivedSettings {
  // Nullopt: the cluster recorded none up to that index.
  std::optional<node::CarriedSettings> settings = {};
  // If this is not empty, it says that the settings are those of an earlier index.
  std::string warning = {};
};

// `index` was restored from the base of `history`, which is one of `histories`. It blocks.
Result<ArchivedSettings> find_archived_settings(const ArchiveSource& source,
                                                const std::vector<node::ArchiveHistory>& histories,
                                                const std::string& history, LogIndex index);

}  // namespace lockstep::restore
