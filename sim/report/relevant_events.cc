#include "sim/report/relevant_events.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/machine/trace.h"
#include "sim/report/event_topics.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kGroupMax = 60;
// A violation this long after the last direct event was found by a checker of the whole run.
constexpr Duration kLateVerdict = seconds(2);
// The beginning of a wait includes the nodes' first reaction to the end of the faults.
constexpr Duration kFirstReaction = seconds(1);
constexpr Duration kLongWait = seconds(5);
constexpr Duration kAlertsBeforeWait = seconds(10);

// The N of the first "within N s" or "for N s".
std::optional<Duration> stated_wait(std::string_view text) {
  for (const std::string_view before : {" within ", " for "}) {
    for (std::size_t at = 0; (at = text.find(before, at)) != std::string_view::npos;) {
      const std::string_view rest = text.substr(at += before.size());
      const std::uint64_t number = first_number(rest.substr(0, 7));
      const std::string stated = fmt::format("{} s", number);
      if (rest.starts_with(stated) && rest.find_first_of(" :;,.", stated.size()) == stated.size())
        return seconds(number);
    }
  }
  return std::nullopt;
}

bool is_alert(const TraceEvent& event) {
  if (event.kind == EventKind::disk)
    return event.type.ends_with("failed") || event.type == "no_space";
  // The simulator gives nodes conflicting flags on purpose, which they warn about at each start. It
  // also replays old messages, whose senders look like removed nodes.
  return event.kind == EventKind::log && event.type != "settings" &&
         !event.text("severity").empty() &&
         !event.text("text").starts_with("ignoring messages from");
}

}  // namespace

RelevantEvents::RelevantEvents(const Violation& violation)
    : focus_(focus_of(violation.text)),
      is_objection_(violation.rule == "error without a cause"),
      is_sql_invariant_(violation.rule == "SQL invariant violated"),
      is_of_drill_cluster_(violation.text.contains(kOtherClusterLine)),
      violated_at_(violation.when) {
  const Invariant* invariant = find_invariant(violation.rule);
  topic_ = invariant == nullptr ? Topic::liveness : invariant->topic;
  // The index is followed by the user's own words and rows, which name no node or operation.
  if (is_sql_invariant_) focus_ = focus_of(violation.text.substr(0, violation.text.find(',')));
  // These texts list the state of every node, which singles nothing out.
  if (topic_ != Topic::liveness || is_of_drill_cluster_) return;
  focus_ = {};
  if (const auto wait = stated_wait(violation.text); wait && violation.rule != kCrashed)
    wait_began_ = std::max(TimePoint{}, violated_at_ - *wait);
  waits_from_heal_ = !wait_began_ && violation.rule == "no progress";
  // A cluster that cannot apply an entry went wrong when it made that entry.
  if (!stuck_entry_in(violation.text)) return;
  topic_ = Topic::database;
  stuck_entry_ = stuck_entry_in(violation.text);
  focus_.indexes = {*stuck_entry_};
  // Other leaders may have put entries at that index before.
  if (const std::size_t term = violation.text.find(fmt::format("Entry {} (term ", *stuck_entry_));
      term != std::string::npos)
    stuck_term_ = first_number(violation.text.substr(violation.text.find('(', term)));
}

bool RelevantEvents::on_focus_node(const TraceEvent& event) const {
  return event.node.empty() || focus_.nodes.contains(event.node) ||
         (focus_.nodes.empty() && event.node.starts_with('n'));
}

bool RelevantEvents::is_context(const TraceEvent& event) const {
  switch (event.kind) {
    case EventKind::role:
      return event.type == "leader" && event.node.starts_with('n');
    case EventKind::admin:
      return topic_ == Topic::membership;
    case EventKind::node:
      return event.type != "exit" && on_focus_node(event);
    case EventKind::fault:
    case EventKind::heal:
      return on_focus_node(event) || focus_.nodes.contains(event.text("to"));
    default:
      return false;
  }
}

// A write's `op` number is among the parameters of an INSERT. Of a compare-and-set it is the first
// parameter; the last is the number of the earlier write that it expects.
bool RelevantEvents::carries_operation(const std::string& sql, const std::string& values) const {
  const auto is_appended = [&](std::uint64_t element) { return mentions_number(values, element); };
  if (sql.contains(" la") || sql.contains(" lb"))
    return std::ranges::any_of(focus_.elements, is_appended);
  return std::ranges::any_of(writes_, [&](std::uint64_t op) {
    if (sql.contains("UPDATE kv")) return first_number(values) == op;
    // The key comes first, and the small `op` numbers of a plan may equal it.
    if (sql.contains("INSERT INTO kv")) {
      const std::size_t after_key = values.find(',', values.find_first_of("0123456789"));
      return after_key != std::string::npos && mentions_number(values.substr(after_key), op);
    }
    return sql.contains("INSERT") && mentions_number(values, op);
  });
}

bool RelevantEvents::is_direct(const TraceEvent& event) {
  // The response that has the error follows its objection at once.
  if (is_objection_)
    return event.time == violated_at_ &&
           (event.type == "objection" ||
            (event.kind == EventKind::http && event.type.starts_with("response")));
  const auto index = event.number("index");
  const bool at_index = index && focus_.indexes.contains(*index);
  if (event.kind == EventKind::client) {
    const std::uint64_t op = event.number("op").value_or(0);
    if (event.type == "invoke" && focus_.invoked_at.contains(seconds_text(event.time)))
      focus_.operations.insert(op);
    if (!focus_.operations.contains(op)) return at_index && topic_ == Topic::requests;
    if (event.text("level").empty()) writes_.insert(op);
    return true;
  }
  // Only the last entry of a large transaction has an `sql` event.
  if (event.kind == EventKind::index && stuck_entry_ && event.number("last") >= stuck_entry_ &&
      event.number("last_term") >= stuck_term_) {
    stuck_entry_.reset();
    return true;
  }
  if (event.kind == EventKind::sql) {
    // The workloads name an idempotency key after its operation.
    const std::string key = event.text("key");
    const bool by_key = key.starts_with("task ") && focus_.operations.contains(first_number(key));
    return by_key || carries_operation(event.text("text"), event.text("values")) ||
           (at_index && (topic_ == Topic::requests || topic_ == Topic::database ||
                         (topic_ == Topic::reads && focus_.nodes.empty())));
  }
  if (event.kind != EventKind::message || !event.text("name").starts_with("Forward")) return false;
  const std::uint64_t request = event.number("request").value_or(0);
  if (carries_operation(event.text("body"), event.text("body"))) forwards_.insert(request);
  // Reports of progress and cancellations repeat, and would displace the request itself.
  if (event.number("status") == 102U || event.text("name") == "ForwardCancel") return false;
  // A successful response matters only if it is lost.
  if (event.number("status") == 200U && event.type != "drop") return false;
  return event.type != "send" && forwards_.contains(request);
}

// An `index` event with only the fields that changed, each as "old->new".
TraceEvent RelevantEvents::changed_indexes(const TraceEvent& event) {
  const TraceEvent before = std::exchange(indexes_[event.node], event);
  TraceEvent changes = event;
  changes.fields.clear();
  for (const TraceField& field : event.fields) {
    const std::string was = before.fields.empty() ? "0" : before.text(field.name);
    const std::string is = event.text(field.name);
    if (was != is) changes.fields.emplace_back(field.name, was + "->" + is);
  }
  return changes;
}

void RelevantEvents::keep(Group& group, TraceEvent event, std::string key) const {
  if (!key.empty()) std::erase_if(group, [&key](const Kept& kept) { return kept.key == key; });
  group.push_back({sequence_, std::move(key), std::move(event)});
  if (group.size() > kGroupMax) group.pop_front();
}

void RelevantEvents::add_topical(const TraceEvent& event) {
  // Of the other nodes that the violation names, only the roles matter, or the databases.
  const bool of_subject = focus_.subject.empty() || event.node == focus_.subject;
  if (!of_subject && event.kind != EventKind::role && topic_ != Topic::database) return;
  TraceEvent shown = event.kind == EventKind::index ? changed_indexes(event) : event;
  if (shown.kind == EventKind::index && shown.fields.empty()) return;
  Group& group = now_.topical;
  if (!group.empty() && merge_events(group.back().event, shown)) {
    shown = std::move(group.back().event);
    group.pop_back();
  }
  // What recovery does to the files must not hide what was done to them before the crash.
  const bool in_recovery = event.kind == EventKind::disk && event.step == starts_[event.node];
  std::string key = similarity_key(shown) + (in_recovery ? " in recovery" : "");
  keep(group, std::move(shown), std::move(key));
}

// Without a direct event, the latest requests are the best lead.
bool RelevantEvents::is_recent_request(const TraceEvent& event) const {
  if (event.kind != EventKind::sql && event.kind != EventKind::client) return false;
  return is_sql_invariant_ || (topic_ == Topic::requests && direct_.empty() &&
                               focus_.operations.empty() && focus_.invoked_at.empty());
}

void RelevantEvents::follow_wait(const TraceEvent& event) {
  if (waits_from_heal_ && event.kind == EventKind::heal && event.type == "all") {
    wait_began_ = event.time;
    before_wait_.reset();
  }
  if (wait_began_ && !before_wait_ && event.time > *wait_began_ + kFirstReaction)
    before_wait_ = now_;
}

bool RelevantEvents::add(const TraceEvent& event) {
  ++sequence_;
  if (is_of_drill_cluster_) {
    if (event.kind == EventKind::log && event.node.empty())
      keep(direct_, event, similarity_key(event));
    last_direct_ = violated_at_;
    return false;
  }
  follow_wait(event);
  if (event.kind == EventKind::node && event.type == "start") starts_[event.node] = event.step;
  if (is_direct(event)) {
    keep(direct_, event, "");
    last_direct_ = event.time;
    then_ = now_;
    return true;
  }
  if (is_context(event))
    keep(now_.context, event, "");
  else if (on_focus_node(event) && is_alert(event))
    keep(now_.alerts, event, similarity_key(event));
  else if (on_focus_node(event) && (in_topic(topic_, event) || is_recent_request(event)))
    add_topical(event);
  return false;
}

std::vector<TraceEvent> RelevantEvents::direct() const {
  std::vector<TraceEvent> events;
  events.reserve(direct_.size());
  for (const Kept& kept : direct_) events.push_back(kept.event);
  return events;
}

bool RelevantEvents::looks_back() const {
  const bool checked_at_end = topic_ == Topic::requests || focus_.nodes.empty();
  return checked_at_end && !direct_.empty() && violated_at_ - last_direct_ > kLateVerdict;
}

std::optional<TimePoint> RelevantEvents::wait_began() const {
  return is_waiting() && violated_at_ - *wait_began_ >= kLongWait ? wait_began_ : std::nullopt;
}

TimePoint RelevantEvents::moment() const {
  if (const auto began = wait_began()) return *began + kFirstReaction;
  return looks_back() ? last_direct_ : violated_at_;
}

std::vector<TraceEvent> RelevantEvents::select_during_wait(std::size_t limit) const {
  std::map<std::uint64_t, const TraceEvent*> chosen;
  for (const auto& [group, total] : {std::pair(&now_.alerts, limit * 2 / 3),
                                     {&now_.context, limit * 2 / 3 + 1},
                                     {&now_.topical, limit}})
    for (auto kept = group->rbegin(); kept != group->rend(); ++kept)
      if (chosen.size() < std::min(total, limit) && kept->event.time > moment())
        chosen.emplace(kept->sequence, &kept->event);
  std::vector<TraceEvent> events;
  for (const auto& [sequence, event] : chosen) events.push_back(*event);
  return events;
}

std::vector<TraceEvent> RelevantEvents::select(std::size_t limit) const {
  const Background& background = wait_began() ? *before_wait_ : looks_back() ? then_ : now_;
  // If the violation names no node, the nodes of the direct events take that place.
  const auto is_involved = [this](const TraceEvent& event) {
    return is_sql_invariant_ || !focus_.nodes.empty() || direct_.empty() || event.node.empty() ||
           event.type == "leader" || std::ranges::any_of(direct_, [&event](const Kept& kept) {
             return kept.event.node == event.node;
           });
  };
  std::map<std::uint64_t, const TraceEvent*> chosen;
  // Adds up to `count` of the newest events of a group, none from before `since`.
  const auto fill = [&](const Group& group, std::size_t count, TimePoint since = {}) {
    const std::size_t total = std::min(limit, chosen.size() + count);
    for (auto kept = group.rbegin(); kept != group.rend() && chosen.size() < total; ++kept)
      if (kept->event.time >= since && is_involved(kept->event))
        chosen.emplace(kept->sequence, &kept->event);
  };
  const bool is_liveness = topic_ == Topic::liveness;
  const TimePoint first = direct_.empty() ? violated_at_ : direct_.front().event.time;
  const TimePoint recent = first - (topic_ == Topic::requests ? seconds(1) : seconds(5));
  if (const auto began = wait_began()) {
    fill(background.alerts, limit / 3, *began - kAlertsBeforeWait);
    fill(background.context, limit);
  }
  fill(direct_, limit - limit / 5);
  fill(background.alerts, is_liveness ? limit / 3 : 2, is_liveness ? TimePoint{} : recent);
  fill(background.context, limit / 4);
  fill(background.topical, limit, is_liveness || is_sql_invariant_ ? TimePoint{} : recent);
  fill(direct_, limit);
  fill(background.context, limit / 4, recent);
  std::vector<TraceEvent> events;
  for (const auto& [sequence, event] : chosen) events.push_back(*event);
  return events;
}

}  // namespace lockstep::sim
