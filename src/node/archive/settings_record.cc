#include "node/archive/settings_record.h"

#include <fmt/format.h>

#include <charconv>
#include <cstddef>
#include <utility>

namespace lockstep::node {
namespace {

constexpr std::string_view kSettingsRecordPrefix = "settings/history-";
constexpr std::size_t kRecordedHistoryLength = 41;

}  // namespace

std::string to_string(const SettingsRecord& record) {
  return fmt::format("{}{}-{:012}-{:016x}-{}", kSettingsRecordPrefix, record.history,
                     record.first.value, record.writer, record.bits);
}

std::optional<SettingsRecord> parse_settings_record(std::string_view name) {
  if (!name.starts_with(kSettingsRecordPrefix)) return std::nullopt;
  std::string_view rest = name.substr(kSettingsRecordPrefix.size());
  SettingsRecord record;
  record.history = rest.substr(0, kRecordedHistoryLength);
  if (record.history.find_first_not_of("0123456789abcdef-") != std::string::npos)
    return std::nullopt;
  rest.remove_prefix(record.history.size());
  for (const auto& [number, radix] : {std::pair(&record.first.value, 10),
                                      std::pair(&record.writer, 16), std::pair(&record.bits, 10)}) {
    if (rest.empty()) return std::nullopt;
    const char* end =
        std::from_chars(rest.data() + 1, rest.data() + rest.size(), *number, radix).ptr;
    rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
  }
  if (to_string(record) != name) return std::nullopt;
  return record;
}

Result<std::vector<SettingsRecord>> list_settings_records(env::ObjectStore& store,
                                                          const std::string& prefix,
                                                          std::string_view history) {
  std::vector<SettingsRecord> records;
  Status listed = store.list(fmt::format("{}{}{}", prefix, kSettingsRecordPrefix, history), "",
                             [&](std::string_view key) {
                               if (!key.starts_with(prefix)) return true;
                               if (auto record = parse_settings_record(key.substr(prefix.size())))
                                 records.push_back(std::move(*record));
                               return true;
                             });
  // An absent bucket must not look like an absent archive, from which a cluster starts empty.
  if (!listed && listed.error().code == Errc::not_found) listed.error().code = Errc::io;
  TRY(listed);
  return records;
}

}  // namespace lockstep::node
