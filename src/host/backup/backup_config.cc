#include "host/backup/backup_config.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <string_view>

#include "host/config/json_settings.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

constexpr DurationRule kBackupPeriod{.least = milliseconds(1),
                                     .most = std::chrono::days(365),
                                     .number = DurationRule::Number::round_nanoseconds};

// One file may serve both flags, so each accepts the keys of the other.
Result<JsonSettings> parse_backup_json(const std::string& text) {
  TRY_ASSIGN(JsonSettings json, JsonSettings::parse(text));
  TRY(json.allow_only({"version", "type", "sub", "interval", "no_compress", "timestamp", "vacuum",
                       "timeout", "continue_on_failure", "encryption"}));
  std::uint64_t version = 1;
  TRY(json.read("version", version));
  if (version > 1) return json.invalid("version", "must be 1");
  return json;
}

Result<BackupConfig> parse_backup_config(const std::string& text) {
  TRY_ASSIGN(const JsonSettings json, parse_backup_json(text));
  BackupConfig config;
  TRY(json.read("interval", kBackupPeriod, config.interval));
  if (config.interval == Duration::zero())
    return json.invalid("interval", R"(is required: a duration such as "5m" or "1d")");
  TRY(json.read("no_compress", config.no_compress));
  TRY(json.read("timestamp", config.timestamp));
  TRY(json.read("vacuum", config.vacuum));
  TRY_ASSIGN(config.target, open_object_store(json, StoreAccess::write));
  return config;
}

Result<RestoreConfig> parse_restore_config(const std::string& text) {
  TRY_ASSIGN(const JsonSettings json, parse_backup_json(text));
  RestoreConfig config;
  TRY(json.read("timeout", kBackupPeriod, config.timeout));
  TRY(json.read("continue_on_failure", config.continue_on_failure));
  TRY_ASSIGN(config.source, open_object_store(json, StoreAccess::read));
  return config;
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
