// The list of this node's streams that need the leader, and its reports to the leader. The leader
// drops what it keeps for a stream that a report leaves out, and suspends the transactions of an
// owner whose reports cease. Event-loop thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <vector>

#include "node/stream/owner/step_sender.h"
#include "node/stream/streams.h"

namespace lockstep::node {

class StreamListing {
 public:
  // `node` and `sender` outlive the listing. After `start_ticks`, the caller calls tick() regularly
  // for as long as it has streams or has_reports_due().
  StreamListing(env::Env env, const Streams::Parts& node, const StepSender& sender,
                std::function<void()> start_ticks);

  // Returns whether this has changed the list. The leader learns of it with the next report.
  bool set(StreamId stream, bool is_listed);
  [[nodiscard]] bool contains(StreamId stream) const { return listed_.contains(stream); }
  [[nodiscard]] std::size_t size() const { return listed_.size(); }
  // In ascending order.
  [[nodiscard]] std::vector<StreamId> streams() const { return {listed_.begin(), listed_.end()}; }

  // Sends the list now, if there is a leader.
  void report();
  // A report can be lost. After this call the next three are sent even if the list is empty.
  void repeat_reports();
  [[nodiscard]] bool has_reports_due() const { return reports_due_ > 0; }
  // Sends the list if the last report is 150 ms old.
  void tick();

 private:
  env::Env env_;
  const Streams::Parts& node_;
  const StepSender& sender_;
  const std::function<void()> start_ticks_;
  std::set<StreamId> listed_;
  unsigned reports_due_ = 0;
  TimePoint next_report_ = {};
};

}  // namespace lockstep::node
