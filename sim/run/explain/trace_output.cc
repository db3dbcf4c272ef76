#include "sim/run/explain/trace_output.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <type_traits>
#include <variant>

#include "sim/check/history/printable.h"

namespace lockstep::sim {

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
  return boost::json::serialize(out);
}

}  // namespace lockstep::sim
