// RelevantEvents: picks, from the trace of a failing run, the few events that explain its
// violation. Memory is bounded. There are four groups, in descending priority:
//
//  - direct: events about the operations and log indexes that the violation names;
//  - alerts: failed disk operations, and warnings and errors in the nodes' logs;
//  - context: faults, restarts and leader changes;
//  - topical: the latest event of each sort that belongs to the invariant's topic, on the node that
//    the violation names.
//
// A checker that runs at the end reports long after the cause. For those violations, the other
// groups are taken from the time of the last direct event. A violation of liveness comes at the end
// of a long wait, and its groups are taken from the beginning of that wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/machine/trace_event.h"
#include "sim/oracles/invariants.h"
#include "sim/oracles/violation.h"
#include "sim/report/focus.h"

namespace lockstep::sim {

class RelevantEvents {
 public:
  explicit RelevantEvents(const Violation& violation);

  // Returns whether it is a direct event.
  bool add(const TraceEvent& event);
  // At most `limit` events, in the order of the trace.
  [[nodiscard]] std::vector<TraceEvent> select(std::size_t limit) const;
  // The newest 60 direct events, in the order of the trace.
  [[nodiscard]] std::vector<TraceEvent> direct() const;
  // The `op` numbers of the client operations that the violation names, as far as seen.
  [[nodiscard]] const std::set<std::uint64_t>& operations() const { return focus_.operations; }
  // Whether the violation was found long after the last direct event.
  [[nodiscard]] bool looks_back() const;
  // When the wait that ended in the violation began, if it was a long one.
  [[nodiscard]] std::optional<TimePoint> wait_began() const;
  // Whether the events so far have passed the beginning of that wait.
  [[nodiscard]] bool is_waiting() const { return before_wait_.has_value() && direct_.empty(); }
  // Like select(), for what the nodes did during the wait.
  [[nodiscard]] std::vector<TraceEvent> select_during_wait(std::size_t limit) const;
  // The end of the period that select() describes.
  [[nodiscard]] TimePoint moment() const;

 private:
  struct Kept {
    std::uint64_t sequence = 0;
    std::string key;  // A newer event with the same key replaces this one; empty: none does.
    TraceEvent event;
  };
  using Group = std::deque<Kept>;
  struct Background {
    Group alerts;
    Group context;
    Group topical;
  };

  [[nodiscard]] bool on_focus_node(const TraceEvent& event) const;
  [[nodiscard]] bool is_context(const TraceEvent& event) const;
  bool is_direct(const TraceEvent& event);
  [[nodiscard]] bool carries_operation(const std::string& sql, const std::string& values) const;
  [[nodiscard]] bool is_recent_request(const TraceEvent& event) const;
  void follow_wait(const TraceEvent& event);
  void add_topical(const TraceEvent& event);
  TraceEvent changed_indexes(const TraceEvent& event);
  void keep(Group& group, TraceEvent event, std::string key) const;

  Topic topic_;
  Focus focus_;
  bool is_objection_;         // The ledger of causes has failed the run.
  bool is_sql_invariant_;     // The user's invariant, which any earlier request may have broken.
  bool is_of_drill_cluster_;  // Only its log lines are traced, and they name no node.
  // The entry that the cluster cannot apply, until a node has appended one at its index.
  std::optional<std::uint64_t> stuck_entry_;
  std::uint64_t stuck_term_ = 0;
  TimePoint violated_at_;
  TimePoint last_direct_{};
  std::optional<TimePoint> wait_began_;
  bool waits_from_heal_ = false;  // The violation does not say how long the wait was.
  std::uint64_t sequence_ = 0;
  std::map<std::string, TraceEvent> indexes_;    // The last `index` event of each node.
  std::map<std::string, std::uint64_t> starts_;  // The step in which each node last started.
  std::set<std::uint64_t> writes_;               // Writes of the focus that have been invoked.
  std::set<std::uint64_t> forwards_;             // Their request ids between nodes.
  Group direct_;
  Background now_;
  Background then_;  // As of the last direct event.
  std::optional<Background> before_wait_;
};

}  // namespace lockstep::sim
