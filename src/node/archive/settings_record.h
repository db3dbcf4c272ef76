// A settings record states the cluster's settings (node/common/carried_settings.h) for all objects
// of a history that have one WRITER: for the entries of its `log` objects, or for the first index
// of its base. It is stored before the first of them, and the log gets a new WRITER when a setting
// changes. So an object without a record was written by release 0.7.0 or earlier, which ignores the
// records. The name is
//   settings/history-HISTORY-FIRST-WRITER-SETTINGS
// where FIRST is the first index of those objects. The content repeats the name and is never read,
// so a record needs no encryption key, and outlives the rotation of one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "env/object_store.h"
#include "node/common/carried_settings.h"

namespace lockstep::node {

struct SettingsRecord {
  std::string history;
  LogIndex first;
  std::uint64_t writer = 0;
  std::uint64_t bits = 0;  // Those of a later release are kept, because they are part of the name.

  [[nodiscard]] CarriedSettings settings() const { return CarriedSettings::from_bits(bits); }
  friend bool operator==(const SettingsRecord&, const SettingsRecord&) = default;
};

std::string to_string(const SettingsRecord& record);
std::optional<SettingsRecord> parse_settings_record(std::string_view name);

// Lists the records of the histories whose names begin with `history`, once, and in the order of
// their histories and indexes. `prefix` is that of the archive. It blocks.
Result<std::vector<SettingsRecord>> list_settings_records(env::ObjectStore& store,
                                                          const std::string& prefix,
                                                          std::string_view history);

}  // namespace lockstep::node
