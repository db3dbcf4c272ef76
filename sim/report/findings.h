// Findings: facts that follow from a whole trace and bear on its violation, as sentences for the
// report. They cover what a few events cannot show: something that did not happen, or that happened
// long before or on another node. They only restate the trace, and may not be the cause.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/machine/trace_event.h"
#include "sim/oracles/violation.h"
#include "sim/report/file_history.h"
#include "sim/report/focus.h"

namespace lockstep::sim {

class Findings {
 public:
  explicit Findings(const Violation& violation);

  // `is_direct`: the event is about an operation or entry that the violation names.
  void add(const TraceEvent& event, bool is_direct);
  [[nodiscard]] std::vector<std::string> lines() const;

 private:
  struct Node {
    TraceEvent indexes;                 // The last `index` event.
    std::optional<TraceEvent> leads;    // Its `leader` event, while it leads.
    std::uint64_t first_own_entry = 0;  // Of that term.
    // An earlier term that this process led, and when that ended.
    std::optional<std::pair<std::uint64_t, TimePoint>> led;
    std::string voters;
    std::map<std::uint64_t, std::set<std::string>> votes;  // Granted to it, in its newest term.
    std::optional<TraceEvent> power_loss;  // Until the first `index` event after it.
    std::optional<TraceEvent> moved;
    std::map<std::string, TimePoint> heard;  // By sender.
  };
  // Messages of one node to an address at which no node listens.
  struct DeadLetters {
    std::uint64_t count = 0;
    std::set<std::string> names;
  };

  void add_role(const TraceEvent& event, Node& node);
  void add_indexes(const TraceEvent& event, Node& node);
  void add_append(const TraceEvent& event, const Node& node);
  void add_execution(const TraceEvent& event);
  void add_message(const TraceEvent& event, Node& node);
  void add_snapshot_event(const TraceEvent& event);
  [[nodiscard]] std::vector<std::string> dead_letter_lines() const;

  Violation violation_;
  Focus focus_;
  std::optional<std::uint64_t> stuck_entry_;  // That a node cannot apply.
  std::string snapshot_;                      // "snapshot at index N", if the violation has that.
  FileHistory files_;
  std::map<std::string, Node> nodes_;
  std::map<std::pair<std::string, std::string>, DeadLetters>
      dead_letters_;                 // By sender and address.
  std::deque<TraceEvent> forwards_;  // The latest that were received.
  std::optional<std::pair<TimePoint, std::string>>
      duplicate_;                   // The latest of those that came twice.
  std::set<std::string> executed_;  // The SQL and values of direct events.
  std::string snapshot_sender_;
  std::map<std::string, std::string> snapshot_facts_;
  std::map<std::string, std::string> found_;  // The latest sentence on each subject.
};

}  // namespace lockstep::sim
