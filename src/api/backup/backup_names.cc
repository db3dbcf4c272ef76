#include "api/backup/backup_names.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <utility>

#include "api/text/go_time.h"
#include "base/bugs.h"
#include "restore/archive/verify.h"

namespace lockstep::api {
namespace {

constexpr std::size_t kTimestampDigits = 14;
constexpr std::size_t kClusterTextMax = 40;

std::size_t file_name_at(const std::string& name) {
  return name.rfind('/') + 1;
}

// `rest` is what follows FOREIGN_KEYS.
std::optional<node::CarriedSettings> settings_in_label(std::string_view rest) {
  if (!rest.starts_with(".0.") && !rest.starts_with(".1.")) return std::nullopt;
  rest.remove_prefix(3);
  const char* const end = rest.data() + rest.size();
  std::uint64_t bits = 0;
  const auto parsed = std::from_chars(rest.data(), end, bits);
  if (parsed.ec != std::errc{} || (parsed.ptr != end && *parsed.ptr != '.')) return std::nullopt;
  return node::CarriedSettings::from_bits(bits);
}

}  // namespace

env::ObjectLabel encode_label(const BackupLabel& label) {
  if (label.cluster.empty()) return {.id = label.state.id, .cluster = {}};
  std::string text =
      fmt::format("{}.{}.{}.{}.{}.{:d}", label.cluster, label.writer, label.term.value,
                  label.index.value, label.time.unix_ms, label.state.foreign_keys);
  if (label.is_ordered || label.state.settings) text += label.is_ordered ? ".1" : ".0";
  if (label.state.settings) text += fmt::format(".{}", label.state.settings->bits());
  return {.id = label.state.id, .cluster = std::move(text)};
}

BackupLabel decode_label(const env::ObjectLabel& label) {
  BackupLabel unknown{.state = {.id = label.id}};
  const std::string_view text = label.cluster;
  // The cluster ID becomes part of a name, so it must not hold any other character.
  const std::size_t length = text.find_first_not_of("0123456789abcdef-");
  if (length == 0 || length > kClusterTextMax) return unknown;
  const char* next = text.data() + length;
  const char* const end = text.data() + text.size();
  std::array<std::uint64_t, 5> numbers{};
  for (std::uint64_t& number : numbers) {
    if (next == end || *next != '.') return unknown;
    const auto parsed = std::from_chars(next + 1, end, number);
    if (parsed.ec != std::errc{}) return unknown;
    next = parsed.ptr;
  }
  const std::string_view rest(next, end);
  const auto [writer, term, index, time, foreign_keys] = numbers;
  if (time > static_cast<std::uint64_t>(Duration::max() / milliseconds(1))) return unknown;
  return {.state = {.id = label.id,
                    .foreign_keys = foreign_keys != 0,
                    .settings = settings_in_label(rest)},
          .cluster = std::string(text.substr(0, length)),
          .writer = writer,
          .term = Term{term},
          .index = LogIndex{index},
          .time = {static_cast<std::int64_t>(time)},
          .is_ordered = rest == ".1" || rest.starts_with(".1.")};
}

std::string timestamped_name(std::string name, WallTime time) {
  if (LOCKSTEP_BUG(timestamped_backup_replaced)) time.unix_ms -= time.unix_ms % 60'000;
  std::string digits = format_rfc3339(time.unix_ms / 1000, 0);
  std::erase_if(digits, [](char c) { return c < '0' || c > '9'; });
  name.insert(file_name_at(name), digits + "_");
  return name;
}

std::optional<WallTime> time_in_name(std::string_view key) {
  key.remove_prefix(key.rfind('/') + 1);
  if (key.find_first_not_of("0123456789") != kTimestampDigits) return std::nullopt;
  const auto field = [key](std::size_t at, std::size_t digits) {
    unsigned value = 0;
    std::from_chars(key.data() + at, key.data() + at + digits, value);
    return value;
  };
  const std::chrono::year_month_day date{std::chrono::year(static_cast<int>(field(0, 4))),
                                         std::chrono::month(field(4, 2)),
                                         std::chrono::day(field(6, 2))};
  if (!date.ok()) return std::nullopt;
  const auto time = std::chrono::sys_days(date).time_since_epoch() +
                    std::chrono::hours(field(8, 2)) + std::chrono::minutes(field(10, 2)) +
                    std::chrono::seconds(field(12, 2));
  return WallTime{time / milliseconds(1)};
}

bool is_ahead_of(WallTime time, WallTime now) {
  return time.unix_ms > now.unix_ms + (restore::kClockTolerance / milliseconds(1));
}

std::string cluster_backup_name(const std::string& name, std::string_view cluster) {
  return fmt::format("{}.cluster-{}", name, cluster);
}

std::string unlabelled_backup_name(const std::string& name, std::string_view cluster) {
  return fmt::format("{}.before-{}", name, cluster);
}

Status visit_timestamped(env::ObjectStore& store, const std::string& name,
                         TransferProgress& progress,
                         const std::function<void(std::string_view key)>& visit,
                         const std::string& after) {
  const std::size_t at = file_name_at(name);
  const std::string ending = "_" + name.substr(at);
  TRY(store.list(name.substr(0, at) + "20", after, [&](std::string_view key) {
    const std::size_t digits_end = key.find_first_not_of("0123456789", at);
    if (digits_end == at + kTimestampDigits && key.substr(digits_end) == ending) visit(key);
    return progress.advance(0).has_value();
  }));
  return progress.advance(0);
}

Status visit_kept_backups(env::ObjectStore& store, const std::string& name,
                          const env::KeyVisitor& visit) {
  return store.list(name + ".", "", [&](std::string_view key) {
    const bool is_kept = key.starts_with(cluster_backup_name(name, "")) ||
                         key.starts_with(unlabelled_backup_name(name, ""));
    return !is_kept || visit(key);
  });
}

Result<std::string> find_greatest_timestamped(env::ObjectStore& store, const std::string& name,
                                              TransferProgress& progress,
                                              const std::string& after) {
  std::string greatest;
  TRY(visit_timestamped(
      store, name, progress, [&greatest](std::string_view key) { greatest = key; }, after));
  return greatest;
}

Result<std::string> find_kept_backup(env::ObjectStore& store, const std::string& name) {
  std::string kept;
  TRY(visit_kept_backups(store, name, [&kept](std::string_view key) {
    kept = key;
    return false;
  }));
  return kept;
}

}  // namespace lockstep::api
