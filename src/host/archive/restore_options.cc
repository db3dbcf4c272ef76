#include "host/archive/restore_options.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <ctime>
#include <optional>

namespace lockstep::host {
namespace {

std::unexpected<Error> wrong_restore_usage(const std::string& what) {
  return fail(Errc::invalid, what + "; see lockstep restore -h");
}

// RFC 3339, also with a space in place of the T. Digits beyond milliseconds are cut off.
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

Status set_restore_option(std::string_view flag, const std::string& value,
                          RestoreOptions& options) {
  if (flag == "archive") options.archive = value;
  if (flag == "history") options.history = value;
  if (flag == "to-time") {
    options.point.time = parse_instant(value);
    if (!options.point.time)
      return wrong_restore_usage(
          "--to-time needs a date, a time and a zone, such as "
          "2026-03-01T14:30:00Z or 2026-03-01T15:30:00+01:00");
  }
  if (flag == "to-index") {
    const char* end = value.data() + value.size();
    const auto parsed = std::from_chars(value.data(), end, options.point.index.emplace().value);
    if (parsed.ec != std::errc() || parsed.ptr != end)
      return wrong_restore_usage("--to-index needs a log index, such as 1042");
  }
  return {};
}

Status check_restore_options(const RestoreOptions& options) {
  if (options.archive.empty()) return wrong_restore_usage("--archive is missing");
  const auto modes = {options.list, options.latest, options.point.index.has_value(),
                      options.point.time.has_value()};
  if (std::ranges::count(modes, true) != 1)
    return wrong_restore_usage("give exactly one of --to-time, --to-index, --latest and --list");
  if (options.list && !options.output.empty())
    return wrong_restore_usage("--list takes no output file");
  if (!options.list && options.output.empty())
    return wrong_restore_usage("the output file is missing");
  return {};
}

}  // namespace

std::string_view restore_usage() {
  return R"(lockstep restore: rebuilds a SQLite file from the archive of a cluster

usage: lockstep restore --archive FILE --list
       lockstep restore --archive FILE --to-time TIME OUTPUT
       lockstep restore --archive FILE --to-index INDEX OUTPUT
       lockstep restore --archive FILE --latest OUTPUT

The command only reads the archive, and needs no running node. OUTPUT must not exist. It is created
only after all its pages are verified against the cluster's hash.

  --archive FILE     the configuration that lockstepd got with -archive
  --list             print the times and indexes that can be restored
  --to-time TIME     restore the transactions up to TIME, such as 2026-03-01T14:30:00Z
  --to-index INDEX   restore the transactions up to and including this log index
  --latest           restore the last archived transaction
  --history PREFIX   use only histories whose names begin so; required if clusters share the archive
  -h                 print this help and exit

Exit code: 0 on success; 1 if the archive cannot be read or cannot restore that point; 2 for wrong
arguments.
)";
}

Result<RestoreOptions> parse_restore_options(std::span<const std::string_view> arguments) {
  RestoreOptions options;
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
    if (text == "list" || text == "latest") {
      (text == "list" ? options.list : options.latest) = true;
      continue;
    }
    if (flag != "archive" && flag != "history" && flag != "to-time" && flag != "to-index")
      return wrong_restore_usage("unknown flag " + std::string(argument));
    if (text == flag && ++i == arguments.size())
      return wrong_restore_usage("--" + flag + " needs a value");
    const std::string value(text == flag ? arguments[i] : text.substr(flag.size() + 1));
    TRY(set_restore_option(flag, value, options));
  }
  TRY(check_restore_options(options));
  return options;
}

}  // namespace lockstep::host
