#include "host/archive/restore_options.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <ctime>
#include <optional>
#include <set>

#include "base/duration.h"
#include "host/config/byte_size.h"

namespace lockstep::host {
namespace {

std::unexpected<Error> wrong_restore_usage(const std::string& what) {
  return fail(Errc::invalid, what + "; see lockstep restore -h");
}

// What follows the name may be a password, as in -ubob:secret or --password=secret.
std::string without_value(std::string_view argument) {
  return std::string(argument.substr(0, argument.find_first_of(":=")));
}

bool parse_count(const std::string& text, std::uint64_t& count) {
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, count);
  return parsed.ec == std::errc() && parsed.ptr == end;
}

constexpr std::array<std::string_view, 11> kRestoreValueFlags{
    "archive", "backup",   "history",  "to-time", "to-index",       "since",
    "until",   "min-size", "min-rows", "max-age", "extensions-path"};

bool* restore_switch(std::string_view flag, RestoreOptions& options) {
  if (flag == "list") return &options.list;
  if (flag == "latest") return &options.latest;
  if (flag == "events") return &options.events;
  return flag == "verify" ? &options.verify : nullptr;
}

Status set_restore_time(const std::string& flag, const std::string& value,
                        std::optional<WallTime>& time) {
  time = parse_instant(value);
  if (time) return {};
  return wrong_restore_usage("--" + flag +
                             " needs a date, a time and a zone, such as "
                             "2026-03-01T14:30:00Z or 2026-03-01T15:30:00+01:00");
}

Status set_restore_option(const std::string& flag, const std::string& value,
                          RestoreOptions& options) {
  if (flag == "archive") options.archive = value;
  if (flag == "backup") options.backup = value;
  if (flag == "history") options.history = value;
  if (flag == "extensions-path") options.extensions_path = value;
  if (flag == "to-time") return set_restore_time(flag, value, options.point.time);
  if (flag == "since") return set_restore_time(flag, value, options.query.since);
  if (flag == "until") return set_restore_time(flag, value, options.query.until);
  if (flag == "to-index" && !parse_count(value, options.point.index.emplace().value))
    return wrong_restore_usage("--to-index needs a log index, such as 1042");
  if (flag == "min-rows" &&
      (!parse_count(value, options.query.rows_min) || options.query.rows_min == 0))
    return wrong_restore_usage("--min-rows needs a positive number, such as 100");
  if (flag == "min-size") {
    const auto bytes = parse_byte_size(value);
    if (!bytes) return wrong_restore_usage("--min-size needs a size, such as 64KiB");
    options.query.bytes_min = *bytes;
  }
  if (flag == "max-age") {
    const auto age = parse_duration(value);
    if (!age) return wrong_restore_usage("--max-age needs a duration, such as 15m or 2d");
    options.max_age = *age;
  }
  return {};
}

Status check_restore_mode(const RestoreOptions& options) {
  const auto modes = {options.list,   options.latest, options.point.index.has_value(),
                      options.events, options.verify, options.point.time.has_value()};
  const auto count = std::ranges::count(modes, true);
  if (options.backup.empty()) {
    if (options.archive.empty()) return wrong_restore_usage("--archive is missing");
    if (count == 1) return {};
    return wrong_restore_usage(
        "give exactly one of --to-time, --to-index, --latest, --list, --events and --verify");
  }
  if (options.archive.empty() && options.history.empty() && count == (options.verify ? 1 : 0))
    return {};
  return wrong_restore_usage("--backup goes only with --verify or an output file");
}

Status check_restore_options(const RestoreOptions& options, const std::set<std::string>& given) {
  TRY(check_restore_mode(options));
  for (const std::string flag : {"since", "until", "min-size", "min-rows"})
    if (given.contains(flag) && !options.events)
      return wrong_restore_usage("--" + flag + " needs --events");
  for (const std::string flag : {"max-age", "extensions-path"})
    if (given.contains(flag) && !options.verify)
      return wrong_restore_usage("--" + flag + " needs --verify");
  if (options.query.since && options.query.until && *options.query.since > *options.query.until)
    return wrong_restore_usage("--since is later than --until");
  for (const std::string flag : {"list", "events", "verify"}) {
    if (!given.contains(flag)) continue;
    if (options.output.empty()) return {};
    return wrong_restore_usage("--" + flag + " takes no output file");
  }
  if (options.output.empty()) return wrong_restore_usage("the output file is missing");
  return {};
}

}  // namespace

std::optional<WallTime> parse_instant(std::string text) {
  if (text.size() > 10 && text[10] == ' ') text[10] = 'T';
  std::tm fields{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &fields);
  if (rest == nullptr) return std::nullopt;
  std::int64_t ms = 0;
  if (*rest == '.' || *rest == ',') {
    std::int64_t weight = 100;
    for (++rest; *rest >= '0' && *rest <= '9'; ++rest, weight /= 10) ms += (*rest - '0') * weight;
  }
  std::tm zone{};
  rest = ::strptime(rest, "%z", &zone);
  const int day = fields.tm_mday;
  const std::int64_t utc = ::timegm(&fields) - zone.tm_gmtoff;
  if (rest == nullptr || *rest != '\0' || fields.tm_mday != day) return std::nullopt;
  return WallTime{utc * 1000 + ms};
}

std::string_view restore_usage() {
  return R"(lockstep restore: examines an archive or a backup, and restores a database from it

usage: lockstep restore --archive FILE --list
       lockstep restore --archive FILE --events [--since TIME] [--until TIME]
       lockstep restore --archive FILE --to-time TIME OUTPUT
       lockstep restore --archive FILE --to-index INDEX OUTPUT
       lockstep restore --archive FILE --latest OUTPUT
       lockstep restore --archive FILE --to-time TIME --cluster NODE [--table NAME]...
       lockstep restore --archive FILE --undo-commit INDEX --cluster NODE
       lockstep restore --archive FILE --verify [--max-age DURATION]
       lockstep restore --backup FILE --verify [--max-age DURATION]
       lockstep restore --backup FILE OUTPUT

The command only reads the archive or backup, and needs no running node. OUTPUT must not exist, and
is created only when it is complete. --events and --verify need room for the database in $TMPDIR.

  --archive FILE     the configuration that lockstepd got with -archive
  --backup FILE      the configuration that lockstepd got with -auto-backup, or a backup file
  --list             print the times and indexes that can be restored
  --to-time TIME     restore the transactions up to TIME, such as 2026-03-01T14:30:00Z
  --to-index INDEX   restore the transactions up to and including this log index
  --latest           restore the last archived transaction
  --history PREFIX   use only histories whose names begin so; required if clusters share the archive
  --cluster NODE     change a running cluster instead of writing a file; see --cluster NODE -h
  --events           print schema changes, loads and large transactions, with the index before each
    --since TIME       only those from this time on
    --until TIME       only those up to this time
    --min-size SIZE    a transaction is large if it changes this much (default 1MiB),
    --min-rows COUNT   or inserts, deletes or updates this many rows of a table (default 1000), or
                       deletes or updates most of them
  --verify           check that the backup, or the archive's whole retention window, restores
    --max-age DURATION        also fail if the newest data is older than this, such as 15m
    --extensions-path PATHS   the SQLite extensions that the schema needs, as for lockstepd
  -h                 print this help and exit

Exit code: 0 on success; 1 if the data cannot be read, restored or verified; 2 for wrong arguments.
)";
}

Result<RestoreOptions> parse_restore_options(std::span<const std::string_view> arguments) {
  RestoreOptions options;
  std::set<std::string> given;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view argument = arguments[i];
    if (!argument.starts_with('-')) {
      if (!options.output.empty()) return wrong_restore_usage("too many arguments");
      options.output = argument;
      continue;
    }
    const std::string_view text = argument.substr(argument.starts_with("--") ? 2 : 1);
    const std::string flag(text.substr(0, text.find('=')));
    if (text == "h" || text == "help") {
      options.help = true;
      return options;
    }
    given.insert(flag);
    if (bool* const is_on = restore_switch(text, options)) {
      *is_on = true;
      continue;
    }
    if (std::ranges::count(kRestoreValueFlags, flag) == 0)
      return wrong_restore_usage("unknown flag " + without_value(argument));
    if (text == flag && ++i == arguments.size())
      return wrong_restore_usage("--" + flag + " needs a value");
    const std::string value(text == flag ? arguments[i] : text.substr(flag.size() + 1));
    TRY(set_restore_option(flag, value, options));
  }
  TRY(check_restore_options(options, given));
  return options;
}

}  // namespace lockstep::host
