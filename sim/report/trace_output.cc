#include "sim/report/trace_output.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <type_traits>
#include <variant>

#include "sim/check/history/printable.h"
#include "sim/plan/fault_names.h"

namespace lockstep::sim {
namespace {

// Programs that read a trace know some faults by their earlier names.
void add_fault_names(const TraceEvent& event, boost::json::object& out) {
  if (event.kind == EventKind::nemesis) {
    const std::string name = event.text("name");
    out["fault"] = name;
    // A plan's steps have always had the present names.
    if (const auto former = fault_names(name).seed; !former.empty() && !event.number("line"))
      out["name"] = former;
    return;
  }
  const bool is_fault = event.kind == EventKind::fault || event.kind == EventKind::heal;
  if (!is_fault && event.kind != EventKind::admin) return;
  const std::string_view former = fault_names(event.type).event;
  if (is_fault || !former.empty()) out["fault"] = check::printable(event.type);
  if (!former.empty()) out["type"] = former;
}

}  // namespace

bool TraceFilter::passes(const TraceEvent& event) const {
  const bool of_kind =
      kinds.empty() ? event.kind != EventKind::hash : std::ranges::count(kinds, event.kind) > 0;
  const bool of_node =
      nodes.empty() || event.node.empty() || std::ranges::count(nodes, event.node) > 0;
  return of_kind && of_node && event.time >= from && event.time <= to;
}

std::string event_json(const TraceEvent& event) {
  boost::json::object out;
  out["step"] = event.step;
  out["time_us"] = event.time.time_since_epoch() / microseconds(1);
  if (!event.node.empty()) out["node"] = event.node;
  out["kind"] = event_kind_name(event.kind);
  out["type"] = check::printable(event.type);
  for (const TraceField& field : event.fields) {
    const auto add = [&]<class Value>(const Value& value) {
      if constexpr (std::is_same_v<Value, Duration>) {
        out[std::string(field.name) + "_us"] = value / microseconds(1);
      } else if constexpr (std::is_same_v<Value, std::string>) {
        if (!value.empty()) out[field.name] = check::printable_lines(value);
      } else {
        out[field.name] = value;
      }
    };
    std::visit(add, field.value);
  }
  add_fault_names(event, out);
  return boost::json::serialize(out);
}

}  // namespace lockstep::sim
