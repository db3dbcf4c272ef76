// The timeline page of `lockstep-sim --report` and lockstep-chaos: one HTML file that loads nothing
// else. The markup and the scripts that draw it are the other files of this folder.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"

namespace lockstep::sim {

// What the page says about the run.
struct PageSummary {
  std::string headline;
  std::string text;
  std::optional<TimePoint> violation = {};
  // Where the relevant events are, if that is long before the violation.
  std::optional<TimePoint> relevant = {};
  // When the wait that ended in the violation began, if it was a long one.
  std::optional<TimePoint> wait = {};
  std::set<std::uint64_t> marked_operations = {};  // By their `op` numbers.
  // What went wrong, shown above the key events.
  std::string explanation = {};
  // The page picks the key events of a seed from these, which RelevantEvents has selected. It finds
  // those of an application from the marked operations. They have the form of event_json().
  std::vector<std::string> direct_events = {};
  std::vector<std::string> relevant_events = {};
  // Empty, or the JSON of the causality curve, with times in seconds; `likely` and `certain` may be
  // missing or null:
  // {"points": [{"time": 1.5, "failed": 3, "runs": 8, "calm_fails": false}], "likely": 1,
  // "certain": 2}
  std::string causality = {};
};

// The client operations that ended in one interval. Latencies are those of the successful ones.
struct LoadInterval {
  std::uint64_t ok = 0;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;
  Duration median{};
  Duration max{};
};

// What the page draws.
struct PageContent {
  TimePoint end{};
  // Role, node, fault, heal, index and client events as event_json() writes them; those of each
  // kind in the order of time. A fault or operation whose end is known may be a single event with
  // the duration `lasts`. Its optional `point` is the offset of a mark in the bar, and `label` its
  // text.
  std::vector<std::string> events = {};
  std::vector<std::string> messages = {};
  std::string note = {};  // For the reader, below the lanes.
  // Consecutive intervals from time zero. With them the page has plots of rate and latency, and
  // shades the time of each fault.
  Duration interval{};
  std::vector<LoadInterval> load = {};
  std::vector<std::vector<std::string>> table = {};  // The first row is the heading.
};

// All text is shown as text, whatever it contains.
std::string timeline_page(const PageSummary& summary, const PageContent& content);

}  // namespace lockstep::sim
