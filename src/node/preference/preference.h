// Preference moves leadership to the best healthy voter of ClusterSettings::preferred_leaders. It
// changes no election, and only starts ordinary transfers, so safety does not depend on it.
//
// Each node measures for how long it has been healthy, and says so in its probe replies. Once a
// voter that ranks above the leader has been healthy for 10 s, and reaches every member that the
// leader reaches, the leader starts no more writes. That delays nothing while the writer is busy,
// and makes sure that it becomes idle under any load. The leader then transfers, and the writes
// that waited go to the next leader. Uploads and TEMP objects outlast single writes, so the leader
// holds no writes back while it has either.
//
// Without preferred leaders it has no timer and sends nothing. Event-loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/overdue.h"
#include "node/common/preference_pause.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/consensus/consensus.h"
#include "node/consensus/handover.h"
#include "node/membership/directory.h"
#include "node/stream/step_server.h"
#include "node/write/execution.h"

namespace lockstep::node {

class Preference {
 public:
  using Health = wire::PreferenceReport::Health;
  using Done = Handover::Done;
  // The references outlive the preference.
  struct Parts {
    Consensus& consensus;
    Directory& directory;
    Handover& handover;
    const Execution& execution;
    StepServer& steps;
    std::function<Health()> health;      // Of this node, apart from stopping.
    std::function<void()> hold_changed;  // See holds_writes().
  };

  Preference(env::Env env, NodeId self, PreferencePause pause, Parts parts);

  // The node has started, or the core's role, term or leader has changed.
  void status_changed();
  void set_stopping();
  // See Node::transfer_leadership().
  void transfer_on_request(std::optional<NodeId> target, Done done);
  // Wraps the completion of a change of the list, so that its success ends the pause.
  [[nodiscard]] Done resume_after(Done done);

  [[nodiscard]] wire::PreferenceReport report() const;
  void on_report(const wire::PreferenceReport& report);
  // While this is true, new writes must wait in the queue.
  [[nodiscard]] bool holds_writes() const { return holds_since_.has_value(); }
  [[nodiscard]] PreferenceStatus status() const;

 private:
  // What this node knows of a preferred leader.
  struct Candidate {
    std::string problem = {};  // Empty if it is a healthy voter.
    Duration healthy_for{};
  };

  [[nodiscard]] bool leads() const;
  [[nodiscard]] Health own_health() const;
  [[nodiscard]] Candidate candidate(const NodeId& id) const;
  // The node that should replace the present leader now, if there is one.
  [[nodiscard]] std::optional<NodeId> successor() const;
  // What a transfer would lose although the writer is idle; null if nothing.
  [[nodiscard]] const char* lasting_work() const;
  [[nodiscard]] std::string reason() const;
  // Takes the list from the log. The core does not report when that changes.
  void read_list();
  [[nodiscard]] Duration healthy_for() const;
  void measure_health();
  void tick();
  void advance();
  void hold_writes(bool holds);
  void transfer(const NodeId& target);
  void pause(const std::string& cause);

  env::Env env_;
  const NodeId self_;
  const Parts parts_;
  std::vector<NodeId> preferred_;
  PreferencePause pause_;
  std::optional<TimePoint> healthy_since_;
  TimePoint measured_at_{};
  std::optional<TimePoint> holds_since_;
  std::optional<Term> led_in_;  // Absent unless this node led at the last status_changed().
  bool is_stopping_ = false;
  bool is_transferring_ = false;  // To a preferred leader.
  Overdue overdue_;
  Ticker ticker_;  // While there are preferred leaders.
  Ticker poller_;  // While writes are held.
  Lifeline life_;
};

}  // namespace lockstep::node
