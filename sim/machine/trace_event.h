// TraceEvent: one typed fact about a simulated run, such as a message, a disk write or a fault.
// docs/testing/debugging.md lists the types and fields of each kind.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/time.h"

namespace lockstep::sim {

enum class EventKind : std::uint8_t {
  message,    // A message between nodes is sent, received or dropped.
  disk,       // A disk operation.
  node,       // A process starts or ends.
  role,       // A node's role, term, vote, leader or membership changes.
  index,      // A node's last, durable, commit or applied index changes.
  sql,        // A leader has executed a request and proposes its entry.
  nemesis,    // The fault schedule picks a fault; `fault` events say what that does.
  fault,      // A fault begins.
  heal,       // A fault ends.
  admin,      // An operator changes the membership, a binary or the cluster version.
  client,     // A workload operation is invoked or completes.
  http,       // A request or response of the HTTP API.
  log,        // A line of a node's own log.
  violation,  // The run's verdict.
  hash,       // The running trace hash before each step.
};
inline constexpr auto kEventKindNames = std::to_array<std::string_view>(
    {"message", "disk", "node", "role", "index", "sql", "nemesis", "fault", "heal", "admin",
     "client", "http", "log", "violation", "hash"});
static_assert(kEventKindNames.size() == static_cast<std::size_t>(EventKind::hash) + 1);

constexpr std::string_view event_kind_name(EventKind kind) {
  return kEventKindNames[static_cast<std::size_t>(kind)];
}

// A named value. `name` must be a string literal, because events outlive the code that emits them.
struct TraceField {
  TraceField(std::string_view key, bool flag) : name(key), value(flag) {}
  template <std::unsigned_integral Number>
  TraceField(std::string_view key, Number number) : name(key), value(std::uint64_t{number}) {}
  template <std::signed_integral Number>
  TraceField(std::string_view key, Number number) : name(key), value(std::int64_t{number}) {}
  TraceField(std::string_view key, Duration span) : name(key), value(span) {}
  TraceField(std::string_view key, std::string_view text) : name(key), value(std::string(text)) {}
  TraceField(std::string_view key, const char* text) : TraceField(key, std::string_view(text)) {}

  std::string_view name;
  std::variant<bool, std::uint64_t, std::int64_t, Duration, std::string> value;
  friend bool operator==(const TraceField&, const TraceField&) = default;
};
using TraceFields = std::vector<TraceField>;

struct TraceEvent {
  // The simulator step in which it happened. A seed and a step name one moment of one run.
  std::uint64_t step = 0;
  TimePoint time{};
  EventKind kind = EventKind::log;
  std::string type;
  std::string node;  // Empty for an event of the whole cluster.
  TraceFields fields;

  // The field's value as text, or "" if there is no such field.
  [[nodiscard]] std::string text(std::string_view name) const;
  // The field's value, if it is a non-negative integer.
  [[nodiscard]] std::optional<std::uint64_t> number(std::string_view name) const;
};

// "TYPE key=value ..." on one line, with control characters escaped. The fields `name`, `file`,
// `severity` and `text` appear without their keys.
std::string event_summary(const TraceEvent& event);
// "TIME NODE KIND " and the summary.
std::string event_line(const TraceEvent& event);
// At most about `limit` bytes of `text`, followed by "..." if it was cut.
std::string abbreviate(std::string_view text, std::size_t limit);

}  // namespace lockstep::sim
