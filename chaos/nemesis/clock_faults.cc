// Faults of clocks, and of disks that are slow (bender.h). That they have an effect is seen by what
// the node itself tells clients: the time in a row, its uptime, how long a write takes.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"
#include "sim/clients/audit.h"

namespace lockstep::chaos {
namespace {

using Steady = std::chrono::steady_clock;

constexpr const char* kTimeQuery =
    "SELECT CAST(round(unixepoch('now', 'subsec') * 1000) AS INTEGER)";
constexpr Duration kQuick = milliseconds(100);  // an answer that tells a time has to be
constexpr int kTries = 20;

Result<std::string> silent(const Place& place) {
  return fail(Errc::refused, place.name + " did not report its time within 100 ms");
}

// How far a node's wall clock is ahead of ours, by a row that it makes from its own state.
std::optional<std::int64_t> wall_ahead_ms(const Place& place) {
  for (int i = 0; i < kTries; ++i) {
    const auto before = std::chrono::system_clock::now();
    const sim::Exchange exchange =
        HttpClient(place).ask(sim::dump_request(kTimeQuery, check::Level::none), seconds(1));
    const auto after = std::chrono::system_clock::now();
    const auto rows = sim::rows_of(exchange.response.body);
    const auto told = rows.empty() ? std::nullopt : sim::to_integer(rows.front().front());
    if (exchange.fate == sim::Fate::answered && told && after - before < kQuick)
      return *told - (before + (after - before) / 2).time_since_epoch() / milliseconds(1);
    std::this_thread::sleep_for(milliseconds(20));
  }
  return std::nullopt;
}

// What its monotonic clock says since its start, and when by ours.
struct Uptime {
  double seconds = 0;
  Steady::time_point at;
};
std::optional<Uptime> uptime_of(const Place& place) {
  for (int i = 0; i < kTries; ++i) {
    const auto before = Steady::now();
    const auto uptime = get_metric(place, "lockstep_uptime_seconds");
    const auto after = Steady::now();
    if (uptime && after - before < kQuick) return Uptime{*uptime, before + (after - before) / 2};
    std::this_thread::sleep_for(milliseconds(20));
  }
  return std::nullopt;
}

double seconds_between(const Uptime& first, const Uptime& second) {
  return std::chrono::duration<double>(second.at - first.at).count();
}

// Of a write through any node that answers.
std::optional<Duration> write_time(const Place& place) {
  for (int i = 0; i < kTries; ++i) {
    const auto before = Steady::now();
    if (commit_nothing(place)) return Steady::now() - before;
    std::this_thread::sleep_for(milliseconds(50));
  }
  return std::nullopt;
}

std::string in_ms(Duration time) {
  return fmt::format("{} ms", time / milliseconds(1));
}

}  // namespace

Result<std::string> Nemesis::set_clock_right(std::size_t node) {
  TRY_ASSIGN(const std::string told, ask(node, "clock right"));
  const auto ahead = wall_ahead_ms(cluster_.places()[node]);
  if (!ahead) return silent(cluster_.places()[node]);
  if (std::abs(*ahead) > kQuick / milliseconds(1))
    return fail(Errc::refused, fmt::format("the node's clock is still off by {:+} ms", *ahead));
  return told;
}

void Nemesis::step_clock(std::size_t node) {
  // From 200 ms to some seven minutes.
  const auto size = static_cast<std::int64_t>(200u << rng_.below(12));
  const std::int64_t ms = rng_.chance(1, 2) ? size : -size;
  play(
      name_of(node), [&] { return ask(node, fmt::format("clock wall {}", ms)); },
      [&]() -> Result<std::string> {
        const auto ahead = wall_ahead_ms(cluster_.places()[node]);
        if (!ahead) return silent(cluster_.places()[node]);
        const std::string told = fmt::format("the time in SQL results is off by {:+} ms", *ahead);
        if (std::abs(*ahead - ms) > kQuick / milliseconds(1)) return fail(Errc::refused, told);
        return told;
      },
      [&] { return set_clock_right(node); });
}

void Nemesis::strobe_clock(std::size_t node) {
  const auto ms = static_cast<std::int64_t>(400u << rng_.below(10));
  const auto half = static_cast<std::int64_t>(rng_.between(1, 100));
  play(
      name_of(node), [&] { return ask(node, fmt::format("clock strobe {} {}", ms, half)); },
      [&]() -> Result<std::string> {
        std::int64_t least = ms;
        std::int64_t most = 0;
        for (int i = 0; i < 10 * kTries && most - least < ms / 2; ++i) {
          const auto ahead = wall_ahead_ms(cluster_.places()[node]);
          if (!ahead) return silent(cluster_.places()[node]);
          least = std::min(least, *ahead);
          most = std::max(most, *ahead);
          std::this_thread::sleep_for(milliseconds(3));
        }
        const std::string told =
            fmt::format("the time in SQL results is off by {:+} to {:+} ms", least, most);
        if (most - least < ms / 2) return fail(Errc::refused, told);
        return told;
      },
      [&] { return set_clock_right(node); });
}

void Nemesis::bend_rate(std::size_t node) {
  // Half the speed to twice of it, and never nearly right.
  const auto size = static_cast<std::int64_t>(rng_.between(200, 1000));
  const std::int64_t gain = rng_.chance(1, 2) ? size : -size / 2;
  std::optional<Uptime> before;
  play(
      name_of(node),
      [&] {
        auto told = ask(node, fmt::format("clock rate {}", gain));
        before = uptime_of(cluster_.places()[node]);
        return told;
      },
      [&]() -> Result<std::string> {
        const auto after = uptime_of(cluster_.places()[node]);
        if (!before || !after) return silent(cluster_.places()[node]);
        const double rate = (after->seconds - before->seconds) / seconds_between(*before, *after);
        const std::string told =
            fmt::format("the node's uptime advances at {:.2f} times normal speed", rate);
        const bool bent = std::abs(rate - 1) * 2000 > static_cast<double>(std::abs(gain));
        if (!bent || (rate > 1) != (gain > 0)) return fail(Errc::refused, told);
        return told;
      },
      [&] { return set_clock_right(node); });
}

void Nemesis::leap_clock(std::size_t node) {
  const auto ms = static_cast<std::int64_t>(500u << rng_.below(8));
  const auto before = uptime_of(cluster_.places()[node]);
  play(
      name_of(node), [&] { return ask(node, fmt::format("clock leap {}", ms)); },
      [&]() -> Result<std::string> {
        const auto after = uptime_of(cluster_.places()[node]);
        if (!before || !after) return silent(cluster_.places()[node]);
        const double leapt = after->seconds - before->seconds - seconds_between(*before, *after);
        const std::string told = fmt::format("the node's uptime jumped by {:.1f} s", leapt);
        if (leapt * 2000 < static_cast<double>(ms)) return fail(Errc::refused, told);
        return told;
      },
      [&] { return set_clock_right(node); });
}

void Nemesis::slow_disk(std::size_t node) {
  const Duration delay = milliseconds(rng_.between(20, 400));
  const auto count = [&] { return ask(node, "syncs"); };
  std::string before;
  const auto more = [&]() -> Result<std::string> {
    TRY_ASSIGN(std::string now, count());
    if (now == before) return fail(Errc::refused, "the node has not synced any file");
    return now;
  };
  play(
      name_of(node),
      [&]() -> Result<std::string> {
        TRY_ASSIGN(before, count());
        return ask(node, fmt::format("sync {}", delay / milliseconds(1)));
      },
      [&]() -> Result<std::string> {
        // The others may be a majority without it: what every write must wait for is its own sync.
        const auto took = write_time(cluster_.places()[node]);
        TRY_ASSIGN(const std::string now, eventually(more));
        return fmt::format("{} syncs were delayed by {}; write latency: {}",
                           std::stoull(now) - std::stoull(before), in_ms(delay),
                           took ? in_ms(*took) : "timed out");
      },
      [&] { return ask(node, "sync 0"); });
}

void Nemesis::slow_disks() {
  const Duration delay = milliseconds(rng_.between(20, 400));
  const std::size_t node = leader_or_any();
  std::optional<Duration> before;
  play(
      "all",
      [&] {
        before = write_time(cluster_.places()[node]);
        return ask_all(fmt::format("sync {}", delay / milliseconds(1)));
      },
      [&]() -> Result<std::string> {
        const auto took = write_time(cluster_.places()[node]);
        const std::string told =
            fmt::format("write latency: {} (before the fault: {})",
                        took ? in_ms(*took) : "timed out", before ? in_ms(*before) : "timed out");
        if (took && *took < delay) return fail(Errc::refused, told);
        return told;
      },
      [&] { return ask_all("sync 0"); });
}

}  // namespace lockstep::chaos
