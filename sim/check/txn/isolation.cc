#include "sim/check/txn/isolation.h"

#include <fmt/format.h>

#include "sim/check/txn/dependencies.h"
#include "sim/check/txn/list_cycles.h"
#include "sim/check/txn/versions.h"

namespace lockstep::check {

IsolationResult check_isolation(const ListHistory& history) {
  IsolationResult out;
  const auto versions = Versions::of(history);
  if (!versions) {
    out.reason = versions.error().text;
    return out;
  }
  const std::vector<Finding> in_lists = find_in_lists(history, *versions);
  const Dependencies graph(history, *versions);
  // Real time orders whatever a process does, and all have the data: no circle there, none at all.
  std::array<std::vector<Finding>, 3> cycles;
  cycles[2] = find_cycles(history, graph, Order::realtime);
  if (!cycles[2].empty()) {
    cycles[0] = find_cycles(history, graph, Order::none);
    cycles[1] = find_cycles(history, graph, Order::process);
  }
  for (std::size_t i = 0; i < kIsolations; ++i) {
    const auto isolation = static_cast<Isolation>(i);
    const Order order = order_of(isolation);
    IsolationResult::Level& level = out.levels[i];
    const auto take = [&](const std::vector<Finding>& findings) {
      for (const Finding& finding : findings) {
        if (forbids(isolation, finding.anomaly)) level.findings.push_back(finding);
      }
    };
    take(in_lists);
    take(cycles[static_cast<std::size_t>(order)]);
    if (!level.findings.empty()) {
      level.verdict = Verdict::invalid;
    } else if (graph.any(order)) {
      level.verdict = Verdict::valid;
    }
  }
  return out;
}

std::string describe(const IsolationResult& result, Isolation isolation) {
  if (!result.reason.empty()) return result.reason + "\n";
  std::string out;
  for (std::size_t i = kIsolations; i-- > 0;) {
    const IsolationResult::Level& level = result.levels[i];
    out += fmt::format("  {}: {}", isolation_name(static_cast<Isolation>(i)),
                       verdict_name(level.verdict));
    for (const Finding& finding : level.findings) {
      out += fmt::format("{} {}", &finding == level.findings.data() ? " -" : ",",
                         anomaly_name(finding.anomaly));
    }
    out += "\n";
  }
  if (result.at(isolation).verdict == Verdict::unknown) {
    out += "No transaction depends on another, so the history does not test isolation.\n";
  }
  for (const Finding& finding : result.at(isolation).findings) {
    out += fmt::format(
        "{} ({}):\n  {}", anomaly_name(finding.anomaly),
        finding.cases == 1 ? "1 case" : fmt::format("{} cases, one shown", finding.cases),
        finding.words);
  }
  return out;
}

}  // namespace lockstep::check
