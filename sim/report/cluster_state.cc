#include "sim/report/cluster_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include <utility>
#include "sim/machine/trace.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {
namespace {

// Whether the fault lasts until a `heal` event. Without one_in, a fault of messages hits only one.
bool lasts(const TraceEvent& fault) {
  if (fault.type == "link_cut" || fault.number("one_in")) return true;
  for (auto i = std::to_underlying(Verb::kill); is_fault(Verb{i}); ++i)
    if (const VerbInfo& info = verb_info(Verb{i}); info.name == fault.type)
      return std::ranges::count(info.params, Param::length) > 0 &&
             std::ranges::count(info.params, Param::one_in) == 0;
  return false;
}

bool cuts_one_link(const TraceEvent& fault) {
  return fault.type == "link_cut" || fault.type.starts_with("block_");
}

bool is_network_fault(const TraceEvent& fault) {
  return fault.node.empty() || cuts_one_link(fault) || fault.type == "clog";
}

std::string fault_label(const TraceEvent& fault) {
  if (fault.type == "partition") return "partition " + fault.text("sides");
  if (fault.type == "stall") return "stalled " + fault.text("worker") + " worker";
  if (fault.number("one_in")) return fault.type + " one_in=" + fault.text("one_in");
  if (fault.text("to").empty()) return fault.type;
  return fmt::format("{} {}->{}", fault.type, fault.node, fault.text("to"));
}

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

}  // namespace

void ClusterState::add(const TraceEvent& event) {
  if (event.kind == EventKind::fault || event.kind == EventKind::heal) return add_fault(event);
  if (event.kind == EventKind::node) {
    std::string& process = nodes_[event.node].process;
    process = event.type == "start" ? "starting" : event.type == "repair" ? "repairing" : "down";
    std::erase_if(faults_, [&event](const TraceEvent& fault) {
      return fault.node == event.node && (fault.type == "pause" || fault.type == "stall");
    });
  } else if (event.kind == EventKind::role) {
    Node& node = nodes_[event.node];
    node.process.clear();
    (event.type == "membership" ? node.members : node.role) = event;
  } else if (event.kind == EventKind::index) {
    nodes_[event.node].indexes = event;
  }
}

void ClusterState::add_fault(const TraceEvent& event) {
  const bool heals_links = event.kind == EventKind::heal && event.type == "partition";
  std::erase_if(faults_, [&](const TraceEvent& fault) {
    return (heals_links && (fault.type == "partition" || cuts_one_link(fault))) ||
           (fault.node == event.node && fault_label(fault) == fault_label(event));
  });
  if (event.kind == EventKind::fault && lasts(event)) faults_.push_back(event);
}

// With an empty `node`, the network faults.
std::string ClusterState::faults_of(const std::string& node) const {
  std::string text;
  for (const TraceEvent& fault : faults_) {
    if (node.empty() ? !is_network_fault(fault) : fault.node != node || is_network_fault(fault))
      continue;
    text += (text.empty() ? "" : ", ") + fault_label(fault);
    if (fault.type == "partition") text += " since " + seconds_text(fault.time);
  }
  return text;
}

std::vector<std::string> ClusterState::lines() const {
  constexpr std::string_view kRow = "  {:4} {:13} {:>6} {:4} {:6} {:>10} {:>7} {:>6} {:>7}  {}";
  std::vector<std::string> lines{fmt::format(kRow, "node", "role", "term", "vote", "leader",
                                             "last@term", "durable", "commit", "applied",
                                             "voters (learners); faults")};
  for (const auto& [name, node] : nodes_) {
    // The second cluster of an address swap is not under test.
    if (!name.starts_with('n')) continue;
    std::string notes = or_dash(node.members.text("voters"));
    if (const auto learners = node.members.text("learners"); !learners.empty())
      notes += " (" + learners + ")";
    if (const auto faults = faults_of(name); !faults.empty()) notes += "; " + faults;
    const TraceEvent& log = node.indexes;
    lines.push_back(
        fmt::format(kRow, name, node.process.empty() ? node.role.type : node.process,
                    or_dash(node.role.text("term")), or_dash(node.role.text("vote")),
                    or_dash(node.role.text("leader")),
                    log.fields.empty() ? "-" : log.text("last") + "@" + log.text("last_term"),
                    or_dash(log.text("durable")), or_dash(log.text("commit")),
                    or_dash(log.text("applied")), notes));
  }
  if (const auto faults = faults_of(""); !faults.empty()) lines.push_back("  network: " + faults);
  return lines;
}

}  // namespace lockstep::sim
