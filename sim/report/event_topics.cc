#include "sim/report/event_topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

namespace lockstep::sim {
namespace {

bool message_in_topic(Topic topic, const TraceEvent& event) {
  const std::string name = event.text("name");
  const bool is_append = name.starts_with("AppendEntries");
  switch (topic) {
    case Topic::election:
      return name.contains("Vote") || name == "TimeoutNow";
    case Topic::replication:
      return is_append || name == "SnapshotOffer";
    case Topic::contact:
      return is_append && event.type != "send";
    case Topic::reads:
      return name.starts_with("ReadIndex") || (is_append && event.type != "drop");
    case Topic::membership:
      return name.starts_with("Join") || name.starts_with("Probe");
    case Topic::storage:
      return name.starts_with("RequestVote") || (event.type == "send" && event.number("match")) ||
             (name == "SnapshotFetchReply" && event.number("index"));
    case Topic::database:
    case Topic::requests:
      return false;
    case Topic::liveness:
      return event.type != "receive";
  }
  return false;
}

bool disk_in_topic(Topic topic, const TraceEvent& event) {
  const std::string file = event.text("file");
  const bool prepares =
      file.starts_with("tmp.spare-") || (file.starts_with("tmp.") && event.type == "truncate");
  if (event.type == "read" || file.starts_with("tmp.sqlite-") ||
      (prepares && event.type != "rename"))
    return false;
  return topic == Topic::storage || (topic == Topic::election && file == "vote") ||
         (topic == Topic::replication && file.starts_with("log-") && event.type != "rename") ||
         (topic == Topic::database && (file.starts_with("db.") || file == "manifest"));
}

bool log_in_topic(Topic topic, const TraceEvent& event) {
  if (topic == Topic::storage || topic == Topic::database) return event.type == "snapshot";
  // The `raft` module repeats what the `role` events say.
  return (topic == Topic::membership || topic == Topic::liveness) && event.type != "raft";
}

std::string without_digits(std::string text) {
  std::erase_if(text, [](char c) { return c >= '0' && c <= '9'; });
  return text;
}

// A file's name without the number of a log segment.
std::string segment_kind(const std::string& file) {
  return file.substr(0, file.find("log-")) + (file.contains("log-") ? "log" : "");
}

TraceFields without_receiver(TraceFields fields) {
  std::erase_if(fields, [](const auto& field) { return field.name == "to" || field.name == "id"; });
  return fields;
}

}  // namespace

bool in_topic(Topic topic, const TraceEvent& event) {
  switch (event.kind) {
    case EventKind::message:
      return message_in_topic(topic, event);
    case EventKind::disk:
      return disk_in_topic(topic, event);
    case EventKind::role:
      if (event.type == "membership")
        return topic == Topic::membership || topic == Topic::election ||
               topic == Topic::replication;
      return topic != Topic::database;
    case EventKind::index:
      return topic != Topic::contact && topic != Topic::requests && topic != Topic::liveness;
    case EventKind::sql:
      return topic == Topic::database;
    case EventKind::log:
      return log_in_topic(topic, event);
    default:
      return false;
  }
}

std::string similarity_key(const TraceEvent& event) {
  std::string key = fmt::format("{} {} {} ", event.node, event_kind_name(event.kind), event.type);
  switch (event.kind) {
    case EventKind::index:
      for (const TraceField& field : event.fields) key += field.name;
      return key;
    case EventKind::log:
      return key + without_digits(event.text("text")).substr(0, 30);
    case EventKind::disk:
      return key + segment_kind(event.text("file"));
    case EventKind::message:
      for (const char* name : {"name", "to", "from", "granted"}) key += event.text(name) + " ";
      if (event.text("name").starts_with("RequestVote")) key += event.text("term");
      return key + (event.number("entries") > 0U || event.number("rejected") ? "+" : "");
    default:
      return key + event_summary(event);
  }
}

bool merge_events(TraceEvent& last, const TraceEvent& next) {
  if (last.node != next.node || last.kind != next.kind) return false;
  if (last.type == "write" && next.type == "sync" && last.text("file") == next.text("file")) {
    last.type = "write+sync";
    return true;
  }
  if (last.type != "send" || next.type != "send" || last.step != next.step ||
      without_receiver(last.fields) != without_receiver(next.fields))
    return false;
  std::ranges::find(last.fields, "to", &TraceField::name)->value =
      last.text("to") + "," + next.text("to");
  std::erase_if(last.fields, [](const TraceField& field) { return field.name == "id"; });
  return true;
}

}  // namespace lockstep::sim
