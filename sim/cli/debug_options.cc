#include "sim/cli/debug_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <vector>

namespace lockstep::sim {
namespace {

std::vector<std::string> split_list(std::string_view list) {
  std::vector<std::string> items(1);
  for (const char c : list) {
    if (c == ',')
      items.emplace_back();
    else
      items.back() += c;
  }
  return items;
}

Status add_kinds(std::string_view list, TraceFilter& filter) {
  for (const std::string& name : split_list(list)) {
    const auto* found = std::ranges::find(kEventKindNames, name);
    if (found == kEventKindNames.end())
      return fail(Errc::invalid, fmt::format("--kind {}: no event kind is named '{}'; expected {}",
                                             list, name, fmt::join(kEventKindNames, ", ")));
    filter.kinds.push_back(static_cast<EventKind>(found - kEventKindNames.begin()));
  }
  return {};
}

}  // namespace

Result<TimePoint> parse_virtual_time(std::string_view flag, std::string_view value) {
  const std::string_view text = value.substr(0, value.size() - (value.ends_with('s') ? 1 : 0));
  const std::string whole(text.substr(0, text.find('.')));
  std::string fraction(text.substr(std::min(text.size(), whole.size() + 1)));
  if (whole.empty() || whole.size() > 9 || fraction.size() > 6 ||
      (whole + fraction).find_first_not_of("0123456789") != std::string::npos)
    return fail(Errc::invalid,
                fmt::format("{} {}: expected seconds of virtual time with up to six decimals, such "
                            "as 12.5",
                            flag, value));
  fraction.resize(6, '0');
  return TimePoint(microseconds(std::stoll(whole + fraction)));
}

Status set_debug_flag(std::string_view name, std::string_view value, DebugOptions& options) {
  if (value.empty()) return fail(Errc::invalid, fmt::format("{} needs a value", name));
  if (name == "--kind") return add_kinds(value, options.filter);
  if (name == "--trace") {
    options.trace_file = value;
  } else if (name == "--report") {
    options.report_file = value;
  } else if (name == "--sql") {
    options.sql = value;
  } else if (name == "--node") {
    for (const std::string& node : split_list(value)) options.filter.nodes.push_back(node);
  } else if (name == "--trace-format") {
    if (value != "text" && value != "json")
      return fail(Errc::invalid, fmt::format("--trace-format {}: expected text or json", value));
    options.trace_as_json = value == "json";
  } else {
    TRY_ASSIGN(const TimePoint time, parse_virtual_time(name, value));
    // Times are printed in whole microseconds, so an upper bound includes all of its microsecond.
    const TimePoint end = time + nanoseconds(999);
    if (name == "--from") options.filter.from = time;
    if (name == "--to") options.filter.to = end;
    if (name == "--at") options.at = end;
  }
  return {};
}

Status check_debug_options(const DebugOptions& options) {
  TraceFilter filter = options.filter;
  if (options.at) filter.nodes.clear();
  if (!options.traces() && (options.trace_as_json || filter != TraceFilter{}))
    return fail(Errc::invalid,
                "--trace-format, --node, --kind, --from and --to select from the trace; add "
                "--trace FILE, or --trace - for standard output");
  if (options.verbose && !options.trace_file.empty())
    return fail(Errc::invalid, "use only one of --verbose and --trace");
  if (filter.from > filter.to) return fail(Errc::invalid, "--from is later than --to");
  if (!options.sql.empty() && (!options.at || options.filter.nodes.empty()))
    return fail(Errc::invalid, "--sql requires --at TIME and --node NAME");
  return {};
}

}  // namespace lockstep::sim
