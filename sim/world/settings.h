// PlanSettings binds the names of a plan's settings to the members of one Swarm. It declares those
// of the machines and the network itself, and each feature adds its own.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>
#include "sim/plan/plan.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

inline constexpr std::int64_t kSettingMax = 1 << 30;
inline constexpr Duration kSettingTimeMax = std::chrono::hours(1'000);

// One setting of one Swarm.
struct Setting {
  std::string_view name;
  std::string_view group;
  bool is_duration = false;
  std::int64_t min = 0;
  std::int64_t max = 1;
  std::function<std::int64_t()> get;
  std::function<void(std::int64_t)> set;
};

class PlanSettings {
 public:
  explicit PlanSettings(Swarm& swarm);

  [[nodiscard]] const std::vector<Setting>& all() const { return all_; }
  [[nodiscard]] const Setting* find(std::string_view name) const {
    const auto found = std::ranges::find(all_, name, &Setting::name);
    return found == all_.end() ? nullptr : &*found;
  }

  // `name` is "group/name", or only the name if the setting is a group of its own.
  void add(std::string_view name, std::int64_t min, std::int64_t max,
           std::function<std::int64_t()> get, std::function<void(std::int64_t)> set) {
    all_.push_back({name.substr(name.find('/') + 1), name.substr(0, name.find('/')), false, min,
                    max, std::move(get), std::move(set)});
  }
  template <class Number>
  void number(std::string_view name, Number& field, std::int64_t min, std::int64_t max) {
    add(
        name, min, max, [&field] { return static_cast<std::int64_t>(field); },
        [&field](std::int64_t value) { field = static_cast<Number>(value); });
  }
  void flag(std::string_view name, bool& field) { number(name, field, 0, 1); }
  void time(std::string_view name, Duration& field, Duration min = {}) {
    add(
        name, min.count(), kSettingTimeMax.count(), [&field] { return field.count(); },
        [&field](std::int64_t value) { field = Duration(value); });
    all_.back().is_duration = true;
  }
  // A weight of the swarm, of which a replay needs to know only whether it is zero.
  void weight(std::string_view name, unsigned& field) {
    add(
        name, 0, 1, [&field] { return field > 0; },
        [&field](std::int64_t value) { field = static_cast<unsigned>(value); });
  }

 private:
  void add_cluster(Swarm& s);
  void add_network(Swarm& s);
  void add_machines(Swarm& s);
  void add_tunables(Swarm& s);

  std::vector<Setting> all_;
};

}  // namespace lockstep::sim
