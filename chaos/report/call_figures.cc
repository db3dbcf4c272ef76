#include "chaos/report/call_figures.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <tuple>

namespace lockstep::chaos {
namespace {

constexpr Duration kPlotIntervalMin = milliseconds(100);
constexpr std::int64_t kPlotIntervalsMax = 600;

// The nearest rank. Precondition: `sorted` is not empty.
Duration percentile(const std::vector<Duration>& sorted, std::size_t percent) {
  return sorted[(sorted.size() * percent + 99) / 100 - 1];
}

void count_call(const Call& call, sim::LoadInterval& counts, std::vector<Duration>& latencies) {
  if (call.outcome == check::Outcome::fail) ++counts.failed;
  if (call.outcome == check::Outcome::info) ++counts.unknown;
  if (call.outcome != check::Outcome::ok) return;
  ++counts.ok;
  latencies.emplace_back(call.returned - call.called);
}

}  // namespace

Duration plot_interval(Duration run_length) {
  return kPlotIntervalMin * (run_length / (kPlotIntervalMin * kPlotIntervalsMax) + 1);
}

std::vector<sim::LoadInterval> load_over_time(const std::vector<Call>& calls, Duration interval) {
  std::vector<sim::LoadInterval> load;
  std::vector<std::vector<Duration>> latencies;
  for (const Call& call : calls) {
    const auto at = static_cast<std::size_t>(Duration(call.returned) / interval);
    load.resize(std::max(load.size(), at + 1));
    latencies.resize(load.size());
    count_call(call, load[at], latencies[at]);
  }
  for (std::size_t i = 0; i < load.size(); ++i) {
    if (latencies[i].empty()) continue;
    std::ranges::sort(latencies[i]);
    load[i].median = percentile(latencies[i], 50);
    load[i].max = latencies[i].back();
  }
  return load;
}

std::string call_totals(const std::vector<Call>& calls) {
  sim::LoadInterval counts;
  std::vector<Duration> latencies;
  for (const Call& call : calls) count_call(call, counts, latencies);
  std::string text = fmt::format("operations: {} ok, {} failed, {} with unknown outcome", counts.ok,
                                 counts.failed, counts.unknown);
  if (latencies.empty()) return text;
  std::ranges::sort(latencies);
  const auto ms = [&latencies](std::size_t percent) {
    return static_cast<double>(percentile(latencies, percent) / microseconds(1)) / 1000;
  };
  return fmt::format("{}; latency: median {:.1f} ms, p99 {:.1f} ms, maximum {:.1f} ms", text,
                     ms(50), ms(99), ms(100));
}

Points linearization_points(const check::History& history) {
  // Values are unique, so a read belongs between the write of its value and the next write.
  std::map<std::pair<std::string, check::Value>, std::size_t> positions;
  for (std::size_t i = 0; i < history.log.size(); ++i) {
    positions.emplace(std::pair(history.log[i].key, check::Value()), 0);
    positions.emplace(std::pair(history.log[i].key, history.log[i].value), i + 1);
  }
  struct Placed {
    std::size_t position;
    bool reads;
    const check::Operation* operation;
  };
  std::vector<Placed> order;
  for (const check::Operation& each : history.operations) {
    const bool reads = each.kind == check::Kind::read;
    const bool is_ok = each.outcome == check::Outcome::ok;
    const bool counts = reads ? is_ok && each.level >= check::Level::linearizable
                              : each.outcome != check::Outcome::fail;
    const auto found = positions.find({each.key, each.value});
    if (counts && found != positions.end()) order.push_back({found->second, reads, &each});
  }
  std::ranges::sort(order, {}, [](const Placed& each) {
    return std::tuple(each.position, each.reads, each.operation->called);
  });
  Points points;
  std::map<std::string, std::int64_t> latest;
  for (const Placed& each : order) {
    const check::Operation& operation = *each.operation;
    const std::int64_t point = std::max(latest[operation.key], operation.called);
    if (point > operation.returned) continue;
    latest[operation.key] = point;
    if (operation.outcome == check::Outcome::ok)
      points[{operation.client, operation.called}] = point;
  }
  return points;
}

}  // namespace lockstep::chaos
