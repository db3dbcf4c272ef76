// Timeline: collects the events of one run that --report draws, and renders the page. It keeps the
// newest 50,000 role, node, fault and client events, and the 4,000 message events before a moment.
// An application's run has no `sql` events, so its page also gets the first commit of each entry.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "base/time.h"
#include "sim/machine/trace_event.h"
#include "sim/report/client_errors.h"
#include "sim/report/page/page.h"

namespace lockstep::sim {

class Timeline {
 public:
  // With `relevant`, the page has the messages up to the last call of hold_messages().
  using Summary = PageSummary;

  void add(const TraceEvent& event);
  void hold_messages() { held_messages_ = messages_; }
  // One HTML file that loads nothing else.
  [[nodiscard]] std::string html(const Summary& summary) const;

 private:
  bool is_new_commit(const TraceEvent& event);

  std::deque<std::string> events_;  // Each as JSON.
  std::deque<std::string> messages_;
  std::deque<std::string> held_messages_;
  ClientErrors errors_;
  bool has_application_ = false;
  std::uint64_t committed_ = 0;  // The highest commit index of any node.
  bool truncated_ = false;
  TimePoint end_{};
};

}  // namespace lockstep::sim
