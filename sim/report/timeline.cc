#include "sim/report/timeline.h"

#include <cstddef>

#include "sim/report/trace_output.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kTimelineEventsMax = 50'000;
constexpr std::size_t kTimelineMessagesMax = 4'000;

bool is_drawn(EventKind kind) {
  using enum EventKind;
  return kind == role || kind == node || kind == fault || kind == heal || kind == client;
}

}  // namespace

bool Timeline::is_new_commit(const TraceEvent& event) {
  if (event.kind != EventKind::index) return false;
  const std::uint64_t commit = event.number("commit").value_or(0);
  if (commit <= committed_) return false;
  committed_ = commit;
  return true;
}

void Timeline::add(const TraceEvent& event) {
  end_ = event.time;
  // The second cluster of an address swap has no lanes.
  if (!event.node.empty() && !event.node.starts_with('n')) return;
  errors_.add(event);
  // Only the requests of an application have a route.
  if (event.kind == EventKind::client && !event.text("route").empty()) has_application_ = true;
  if (event.kind == EventKind::message) {
    messages_.push_back(event_json(event));
    if (messages_.size() > kTimelineMessagesMax) messages_.pop_front();
  } else if (is_drawn(event.kind) || (is_new_commit(event) && has_application_)) {
    events_.push_back(event_json(event));
    if (events_.size() <= kTimelineEventsMax) return;
    events_.pop_front();
    truncated_ = true;
  }
}

std::string Timeline::html(const Summary& summary) const {
  const auto& messages = summary.relevant ? held_messages_ : messages_;
  return timeline_page(summary,
                       {.end = end_,
                        .events = {events_.begin(), events_.end()},
                        .messages = {messages.begin(), messages.end()},
                        .note = truncated_ ? "Only the newest 50,000 events were kept." : "",
                        .table = errors_.table(summary.relevant.value_or(end_))});
}

}  // namespace lockstep::sim
