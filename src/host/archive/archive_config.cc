#include "host/archive/archive_config.h"

#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "host/config/json_settings.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kArchiveConfigBytesMax = 1U << 20U;

Result<ArchiveConfig> parse_archive_config(std::string_view text, StoreAccess access,
                                           std::size_t connections) {
  constexpr DurationRule kLongPeriod{.least = seconds(1), .most = std::chrono::hours(100'000)};
  TRY_ASSIGN(const JsonSettings json, JsonSettings::parse(text));
  TRY(json.allow_only(
      {"version", "type", "sub", "interval", "base_interval", "retention", "encryption"}));
  std::uint64_t version = 1;
  TRY(json.read("version", version));
  if (version != 1) return json.invalid("version", "must be 1");
  ArchiveConfig config;
  node::ArchivePolicy& policy = config.policy;
  TRY(json.read("interval", {.least = milliseconds(10), .most = seconds(60)}, policy.interval));
  TRY(json.read("base_interval", kLongPeriod, policy.base_interval));
  TRY(json.read("retention", kLongPeriod, policy.retention));
  while (config.stores.size() < connections) {
    TRY_ASSIGN(StoreLocation location, open_object_store(json, access));
    config.stores.emplace_back(std::move(location));
  }
  return config;
}

}  // namespace

ArchiveStore::ArchiveStore(StoreLocation location)
    : store_(std::move(location.store)), prefix_(std::move(location.key)) {
  if (!prefix_.ends_with('/')) prefix_ += '/';
}

Result<ArchiveConfig> read_archive_config(const std::string& path, StoreAccess access,
                                          std::size_t connections) {
  const auto text = read_small_file(path, kArchiveConfigBytesMax);
  if (!text) return fail(Errc::invalid, text.error().text);
  auto config = parse_archive_config(*text, access, connections);
  if (!config) return fail(Errc::invalid, path + ": " + config.error().text);
  return config;
}

}  // namespace lockstep::host
