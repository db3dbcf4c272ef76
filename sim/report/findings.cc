#include "sim/report/findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "sim/machine/trace.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kForwardsKept = 64;
constexpr std::size_t kDeadLetterLinesMax = 2;
constexpr Duration kRecent = seconds(5);

std::string snapshot_named_in(const std::string& text) {
  constexpr std::string_view kWords = "snapshot at index ";
  const std::size_t at = text.find(kWords);
  if (at == std::string::npos || !text.contains("corrupt")) return "";
  return fmt::format("{}{} ", kWords, first_number(std::string_view(text).substr(at)));
}

}  // namespace

Findings::Findings(const Violation& violation)
    : violation_(violation),
      focus_(focus_of(violation.text)),
      stuck_entry_(stuck_entry_in(violation.text)),
      snapshot_(snapshot_named_in(violation.text)) {}

void Findings::add(const TraceEvent& event, bool is_direct) {
  files_.add(event);
  if (!snapshot_.empty()) add_snapshot_event(event);
  Node& node = nodes_[event.node];
  if (event.kind == EventKind::role) add_role(event, node);
  if (event.kind == EventKind::index) add_indexes(event, node);
  if (event.kind == EventKind::sql && is_direct) add_execution(event);
  if (event.kind == EventKind::message) add_message(event, node);
  if (event.kind == EventKind::fault && event.type == "change_address") node.moved = event;
  if (event.kind == EventKind::fault && event.type == "power_loss" &&
      event.text("unsynced").contains("log-"))
    node.power_loss = event;
  if (event.kind == EventKind::node && event.type == "start") {
    node.leads.reset();
    node.led.reset();
  }
}

void Findings::add_role(const TraceEvent& event, Node& node) {
  if (event.type == "membership") {
    node.voters = event.text("voters");
    return;
  }
  if (node.leads && event.type != "leader")
    node.led = {std::exchange(node.leads, std::nullopt)->number("term").value_or(0), event.time};
  if (event.type != "leader" || node.leads) return;
  node.leads = event;
  node.first_own_entry = node.indexes.number("last").value_or(0) + 1;
  if (event.node != focus_.subject || !violation_.text.contains("became leader")) return;
  std::set<std::string> votes = node.votes[event.number("term").value_or(0)];
  votes.insert(event.node);
  found_["election"] = fmt::format(
      "{} won term {} with the votes of {}, which are {} of its {} voters ({}).", event.node,
      event.text("term"), fmt::join(votes, ","),
      std::ranges::count_if(
          votes, [&node](const std::string& each) { return node.voters.contains(each); }),
      std::ranges::count(node.voters, ',') + 1, node.voters);
}

void Findings::add_indexes(const TraceEvent& event, Node& node) {
  const TraceEvent before = std::exchange(node.indexes, event);
  if (stuck_entry_ && before.number("last") < stuck_entry_ && event.number("last") >= stuck_entry_)
    add_append(event, node);
  const auto power_loss = std::exchange(node.power_loss, std::nullopt);
  if (!power_loss || !stuck_entry_ || event.node != focus_.subject) return;
  if (before.number("durable") >= stuck_entry_ || event.number("last") < stuck_entry_) return;
  found_["recovery"] = fmt::format(
      "{} had not synced entry {} when it lost power at {} s (durable index {}, last index {}, "
      "lost: "
      "{}). Its log recovery then kept the entries up to {}.",
      event.node, *stuck_entry_, seconds_text(power_loss->time), before.text("durable"),
      before.text("last"), power_loss->text("loses"), event.text("last"));
}

void Findings::add_execution(const TraceEvent& event) {
  const bool is_repeated = executed_.size() < kForwardsKept &&
                           !executed_.insert(event.text("values") + event.text("text")).second;
  if (is_repeated && !event.text("values").empty() && duplicate_ &&
      event.time - duplicate_->first < seconds(1) && duplicate_->second.starts_with(event.node))
    found_.emplace("duplicate", duplicate_->second);
}

// The state of the leader that made the entry, if it built that entry on the wrong database.
void Findings::add_append(const TraceEvent& event, const Node& node) {
  const std::string words =
      fmt::format("Entry {} (term {}) should", *stuck_entry_, event.text("last_term"));
  if (!node.leads || !violation_.text.contains(words)) return;
  const std::uint64_t applied = event.number("applied").value_or(0);
  std::string text = fmt::format(
      "{} appended entry {} at {} s, with applied index {}. It had led since {} s, and its term "
      "began at index {}",
      event.node, *stuck_entry_, seconds_text(event.time), applied, seconds_text(node.leads->time),
      node.first_own_entry);
  if (applied + 1 < node.first_own_entry)
    text += ", so it had not yet applied all entries of earlier terms";
  else if (node.led)
    text +=
        fmt::format(". The same process had led term {} until {} s, and was a follower in between",
                    node.led->first, seconds_text(node.led->second));
  found_.emplace("append", text + ".");
}

void Findings::add_message(const TraceEvent& event, Node& node) {
  const std::string name = event.text("name");
  if (event.type == "drop" && event.text("cause") == "wrong_address" &&
      violation_.when - event.time < kRecent) {
    DeadLetters& letters = dead_letters_[{event.node, event.text("to")}];
    ++letters.count;
    letters.names.insert(name);
  }
  if (event.type != "receive") return;
  node.heard[event.text("from")] = event.time;
  if (name == "RequestVoteReply" && event.text("granted") == "true") {
    node.votes[event.number("term").value_or(0)].insert(event.text("from"));
    if (node.votes.size() > 2) node.votes.erase(node.votes.begin());
  }
  if (name != "Forward") return;
  for (const TraceEvent& earlier : forwards_)
    if (earlier.number("id") == event.number("id") && earlier.node == event.node)
      duplicate_ = {
          event.time,
          fmt::format(
              "{} received one forwarded request of {} twice, at {} s and {} s, because the "
              "network duplicated it.",
              event.node, event.text("from"), seconds_text(earlier.time),
              seconds_text(event.time))};
  forwards_.push_back(event);
  if (forwards_.size() > kForwardsKept) forwards_.pop_front();
}

// A snapshot's files must stay as they are from its first transfer to the end of its last.
void Findings::add_snapshot_event(const TraceEvent& event) {
  const std::string text = event.text("text");
  const std::string file = event.text("file");
  const std::string time = seconds_text(event.time);
  if (event.kind == EventKind::log && text.contains(snapshot_)) {
    const bool is_to_subject = text.ends_with("to node " + focus_.subject);
    if (text.starts_with("sending") && snapshot_sender_ != event.node) {
      snapshot_sender_ = event.node;
      snapshot_facts_ = {
          {"began", fmt::format("{} first sent that snapshot at {} s.", event.node, time)}};
    }
    if (!text.starts_with("sent") || !is_to_subject) return;
    std::string& sentence = found_["snapshot"] = "";
    for (const auto& fact : snapshot_facts_) sentence += fact.second + " ";
    sentence += fmt::format("It sent the last chunk to {} at {} s.", focus_.subject, time);
  } else if (event.node == snapshot_sender_ && event.type == "corrupt" && file.starts_with("db.")) {
    snapshot_facts_.emplace("corrupted",
                            fmt::format("An injected fault corrupted its {} at {} s.", file, time));
  } else if (event.node == snapshot_sender_ && event.type == "write" && file == "db.sqlite") {
    snapshot_facts_.emplace("changed",
                            fmt::format("It overwrote pages of db.sqlite at {} s.", time));
  }
}

std::vector<std::string> Findings::dead_letter_lines() const {
  std::vector<std::string> lines;
  for (const auto& [key, letters] : dead_letters_) {
    const auto& [sender, address] = key;
    const auto receiver = nodes_.find(address.substr(0, address.find(':')));
    if (receiver == nodes_.end() || !receiver->second.moved) continue;
    const TraceEvent& moved = *receiver->second.moved;
    const auto& heard = nodes_.at(sender).heard;
    const auto last = heard.find(receiver->first);
    const bool hears = last != heard.end() && violation_.when - last->second < kRecent;
    std::string line = fmt::format(
        "{} moved to {} at {} s, but in the last {} s {} sent {} messages ({}) to its old address "
        "{}{}.",
        receiver->first, moved.text("address"), seconds_text(moved.time), kRecent / seconds(1),
        sender, letters.count, fmt::join(letters.names, ", "), address,
        hears ? ", although it receives messages from the new one" : "");
    lines.insert(hears ? lines.begin() : lines.end(), std::move(line));
  }
  lines.resize(std::min(lines.size(), kDeadLetterLinesMax));
  return lines;
}

std::vector<std::string> Findings::lines() const {
  if (violation_.rule == "no progress" && !stuck_entry_) return dead_letter_lines();
  std::vector<std::string> all = files_.findings(violation_, focus_.subject);
  for (const auto& [subject, sentence] : found_) all.push_back(sentence);
  return all;
}

}  // namespace lockstep::sim
