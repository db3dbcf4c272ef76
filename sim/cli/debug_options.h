// The flags of lockstep-sim that look inside one run: the trace, its filters, --at and --report.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "sim/report/trace_output.h"

namespace lockstep::sim {

struct DebugOptions {
  bool verbose = false;    // The trace goes to standard error.
  std::string trace_file;  // "-" is standard output.
  bool trace_as_json = false;
  TraceFilter filter;  // Its nodes also select what --at shows.
  std::optional<TimePoint> at;
  std::string sql;
  std::string report_file;

  [[nodiscard]] bool traces() const { return verbose || !trace_file.empty(); }
};

// Seconds with up to six decimals and an optional "s", as the trace and the reports print them.
Result<TimePoint> parse_virtual_time(std::string_view flag, std::string_view value);
// These flags take a value. --verbose is a switch.
inline constexpr auto kDebugFlags =
    std::to_array<std::string_view>({"--trace", "--trace-format", "--node", "--kind", "--from",
                                     "--to", "--at", "--sql", "--report"});
Status set_debug_flag(std::string_view name, std::string_view value, DebugOptions& options);
// Refuses flags that would have no effect without another one.
Status check_debug_options(const DebugOptions& options);

}  // namespace lockstep::sim
