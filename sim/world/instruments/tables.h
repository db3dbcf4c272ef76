// The definitions of the tunables and the defensive branches that src/base/instruments.h lets the
// product name. The rows are in the .inc files of the features.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include <initializer_list>
#include "base/instruments.h"
#include "base/rng.h"
#include "base/time.h"

namespace lockstep::sim {

struct Swarm;

// A seed that varies the tunable draws it from [min, max], evenly over the orders of magnitude.
struct TunableRow {
  using Condition = bool (*)(const Swarm&);

  TunableRow(std::string_view setting, std::int64_t low, std::int64_t high,
             Condition condition = nullptr)
      : name(setting), min(low), max(high), applies(condition) {}
  TunableRow(std::string_view setting, Duration low, Duration high, Condition condition = nullptr)
      : name(setting), min(low.count()), max(high.count()), is_duration(true), applies(condition) {}

  std::string_view name;  // As in the product's Tunable. It is also the setting of a plan.
  std::int64_t min;
  std::int64_t max;
  bool is_duration = false;
  // An odd value can delay or refuse the requests of a healthy cluster, so the final checks run
  // without it. See sim/run/recovery.h.
  bool is_disruptive = false;
  Condition applies;  // If set, only the seeds for which it holds vary the tunable.
};

struct DefenceRow {
  std::string_view name;   // As in LOCKSTEP_DEFENCE.
  std::string_view story;  // The situation, and what the branch prevents.
};

// Marks all durations and the named limits. Features whose tunables are used by the final checks do
// not call it.
std::vector<TunableRow> mark_disruptive(
    std::vector<TunableRow> rows, std::initializer_list<std::string_view> admission_limits = {});

std::span<const TunableRow> tunable_rows();
std::span<const DefenceRow> defence_rows();
// The position of a name in its table. A name that the table lacks fails a CHECK.
std::size_t tunable_number(const InstrumentName& name);
std::size_t defence_number(const InstrumentName& name);

// Sets Swarm::tunables. Two seeds in five keep every production value. Each tunable has its own
// generator, so a new row does not change the values of the others.
void draw_tunables(const Rng& rng, Swarm& swarm);
// Swarm::tunables in the order of the table. An empty element stands for the production value.
std::vector<std::optional<std::int64_t>> tunable_values(const Swarm& swarm);

}  // namespace lockstep::sim
