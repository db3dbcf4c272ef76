#include "sim/run/explain/timeline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cstddef>

#include "sim/check/history/printable.h"
#include "sim/run/explain/timeline_page.h"
#include "sim/run/explain/trace_output.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kTimelineEventsMax = 50'000;
constexpr std::size_t kTimelineMessagesMax = 4'000;

bool is_drawn(EventKind kind) {
  using enum EventKind;
  return kind == role || kind == node || kind == fault || kind == heal || kind == client;
}

// JSON has "<" only inside strings. Escaped, it cannot end the script element or open a comment.
std::string script_element(const char* id, const std::string& json) {
  std::string text = fmt::format("<script type=\"application/json\" id=\"{}\">", id);
  for (const char c : json) {
    if (c == '<')
      text += "\\u003c";
    else
      text += c;
  }
  return text + "</script>\n";
}

}  // namespace

void Timeline::add(const TraceEvent& event) {
  end_ = event.time;
  // The second cluster of an address swap has no lanes.
  if (!event.node.empty() && !event.node.starts_with('n')) return;
  if (event.kind == EventKind::message) {
    messages_.push_back(event_json(event));
    if (messages_.size() > kTimelineMessagesMax) messages_.pop_front();
  } else if (is_drawn(event.kind)) {
    events_.push_back(event_json(event));
    if (events_.size() <= kTimelineEventsMax) return;
    events_.pop_front();
    truncated_ = true;
  }
}

std::string Timeline::html(const Summary& summary) const {
  const auto us = [](TimePoint time) { return time.time_since_epoch() / microseconds(1); };
  boost::json::object run;
  run["headline"] = check::printable(summary.headline);
  run["text"] = check::printable_lines(summary.text);
  run["end_us"] = us(end_);
  run["truncated"] = truncated_;
  if (summary.violation) run["violation_us"] = us(*summary.violation);
  if (summary.relevant) run["relevant_us"] = us(*summary.relevant);
  run["marked"] =
      boost::json::array(summary.marked_operations.begin(), summary.marked_operations.end());
  const auto& messages = summary.relevant ? held_messages_ : messages_;
  return timeline_page(script_element("run", boost::json::serialize(run)) +
                       script_element("events", fmt::format("[{}]", fmt::join(events_, ",\n"))) +
                       script_element("messages", fmt::format("[{}]", fmt::join(messages, ",\n"))));
}

}  // namespace lockstep::sim
