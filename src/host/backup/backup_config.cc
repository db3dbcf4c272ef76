#include "host/backup/backup_config.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>

#include "host/archive/restore_options.h"
#include "host/config/json_settings.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

constexpr DurationRule kBackupPeriod{.least = milliseconds(1),
                                     .most = std::chrono::days(365),
                                     .number = DurationRule::Number::round_nanoseconds};

Status check_backup_version(const JsonSettings& json) {
  std::uint64_t version = 1;
  TRY(json.read("version", version));
  if (version > 1) return json.invalid("version", "must be 1");
  return {};
}

// One file may serve both flags, so each accepts the keys of the other.
Result<BackupConfig> parse_backup_config(const std::string& text) {
  TRY_ASSIGN(const JsonSettings json, JsonSettings::parse(text));
  TRY(json.allow_only({"version", "type", "sub", "interval", "no_compress", "timestamp", "vacuum",
                       "timeout", "continue_on_failure", "encryption"}));
  TRY(check_backup_version(json));
  api::BackupOptions options;
  TRY(json.read("interval", kBackupPeriod, options.interval));
  if (options.interval == Duration::zero())
    return json.invalid("interval", R"(is required: a duration such as "5m" or "1d")");
  TRY(json.read("no_compress", options.no_compress));
  TRY(json.read("timestamp", options.timestamp));
  TRY(json.read("vacuum", options.vacuum));
  TRY_ASSIGN(StoreLocation target, open_object_store(json, StoreAccess::write));
  options.key = std::move(target.key);
  return BackupConfig{std::move(target.store), std::move(options)};
}

Status read_archive_selection(const JsonSettings& json, api::AutoRestoreOptions& options) {
  constexpr DurationRule kArchivePeriod{.least = seconds(1), .most = std::chrono::hours(100'000)};
  Duration period{};
  TRY(json.read("base_interval", kArchivePeriod, period));
  TRY(json.read("retention", kArchivePeriod, period));
  TRY(json.read("history", options.history));
  std::string time;
  TRY(json.read("to_time", time));
  if (!time.empty()) {
    options.point.time = parse_instant(time);
    if (!options.point.time)
      return json.invalid("to_time",
                          R"(needs a date, a time and a zone, such as "2026-03-01T14:30:00Z")");
  }
  constexpr std::uint64_t kNoIndex = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t index = kNoIndex;
  TRY(json.read("to_index", index));
  if (index != kNoIndex) options.point.index = LogIndex{index};
  if (options.point.index && options.point.time)
    return json.invalid("to_index", R"(cannot be combined with "to_time")");
  options.is_archive =
      period != Duration{} || options.point.index || options.point.time || !options.history.empty();
  return {};
}

Result<RestoreConfig> parse_restore_config(const std::string& text) {
  TRY_ASSIGN(const JsonSettings json, JsonSettings::parse(text));
  TRY(json.allow_only({"version", "type", "sub", "interval", "no_compress", "timestamp", "vacuum",
                       "timeout", "continue_on_failure", "encryption", "base_interval", "retention",
                       "history", "to_time", "to_index"}));
  TRY(check_backup_version(json));
  api::AutoRestoreOptions options;
  Duration timeout{};
  TRY(json.read("timeout", kBackupPeriod, timeout));
  if (timeout != Duration{}) options.timeout = timeout;
  TRY(json.read("continue_on_failure", options.continue_on_failure));
  TRY(json.read("timestamp", options.timestamp));
  TRY(read_archive_selection(json, options));
  TRY_ASSIGN(StoreLocation source, open_object_store(json, StoreAccess::read));
  options.key = std::move(source.key);
  return RestoreConfig{std::move(source.store), std::move(options)};
}

template <class Parsed>
Result<Parsed> read_config_file(std::string_view flag, const std::string& path,
                                Result<Parsed> (*parse)(const std::string&)) {
  if (path.starts_with('{'))
    return fail(Errc::invalid, fmt::format("flag {}: give the name of a file, not JSON", flag));
  const auto text = read_small_file(path, std::size_t{1} << 20);
  if (!text) return fail(Errc::invalid, fmt::format("flag {}: {}", flag, text.error().text));
  auto config = parse(*text);
  if (config) return config;
  return fail(Errc::invalid, fmt::format("flag {}: {}: {}", flag, path, config.error().text));
}

}  // namespace

Result<BackupConfig> read_backup_config(const std::string& path) {
  return read_config_file("-auto-backup", path, parse_backup_config);
}

Result<RestoreConfig> read_restore_config(const std::string& path) {
  return read_config_file("-auto-restore", path, parse_restore_config);
}

}  // namespace lockstep::host
