// Violation: the first broken promise of a run. One is enough: what follows a broken promise proves
// nothing. Every promise that a judge may find broken has its name in kRules, and is counted each
// time it is judged: one that never was has not been kept, but not been looked at.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace lockstep::sim {

inline constexpr auto kRules = std::to_array<std::string_view>({
    // sim/judges/raft_oracle.h
    "two leaders in one term",
    "leader without a committed entry",
    "committed entry changed",
    "commit went back",
    "term went back",
    "applied went back",
    "applied before commit",
    "older term committed by counting",
    "committed without a majority",
    "membership changed too early",
    "two changes of members at once",
    "another membership than was committed",
    "a member's place went back",
    "leads on after its removal",
    "removed, and a member all along",
    // sim/judges/wire_oracle.h
    "malformed frame sent",
    "two votes in one term",
    "leader without a majority of votes",
    "promised term forgotten",
    "vote forgotten",
    "vote after a lost disk",
    "acknowledged entries lost",
    "two entries at one place",
    "stamps went back",
    // sim/judges/conduct_oracle.h
    "vote without a ground",
    "acknowledged without a ground",
    "believed without a ground",
    "a member too early",
    "a working leader disturbed",
    "impossible state",
    "durable entry forgotten",
    // sim/judges/standing_oracle.h
    "leads without a majority",
    // sim/judges/read_oracle.h
    "read without a round",
    "read behind the commit",
    // sim/judges/power_oracle.h
    "would not open after a power loss",
    "would forget at a power loss",
    // Databases.
    "replicas differ",
    "copy does not open",
    "hash is not what the pages add up to",
    "a restart would make a difference",
    // sim/world/world.h
    "node does not open",
    "node stopped without a fault",
    "went on after a failed sync",
    "repairs itself without a fault",
    "mended with another batch",
    "lost what it had acknowledged",
    "neighbours count wrong",
    "answered twice",
    "endless events",
    // The end of a run.
    "no progress",
    "request never answered",
    "impossible answer",
    "committed entry never seen",
    "history not judged",
    "not linearizable",
    "not strictly serializable",
    "read level broken",
    "answered by a stale node",
    "a key taken for another request",
    "acknowledged increments lost",
    "increments applied twice",
    "a key executed twice",
    "acknowledged row lost",
    "refused row inserted",
    "row inserted twice",
    "queued write lost",
    "queued write done twice",
    "queued writes out of order",
    "money made or lost",
    "table differs from the log",
    "log makes another database",
    "answer differs from the log",
    // sim/judges/differential.h
    "plain SQLite answers otherwise",
    "plain SQLite has other rows",
    // sim/run/seed/replayed_reads.h
    "plain SQLite reads otherwise",
    // sim/clients/loader.h, sim/run/seed/last_load.h
    "half a file was loaded",
    "a load was not what was told",
});
inline constexpr std::size_t kRuleCount = kRules.size();
using Judged = std::array<std::uint64_t, kRuleCount>;

// One of kRules, by its name; any other text does not compile.
class Rule {
 public:
  consteval Rule(const char* name) : number_(find(name)) {}  // NOLINT: reads as its name.
  [[nodiscard]] constexpr std::size_t number() const { return number_; }
  [[nodiscard]] constexpr std::string_view name() const { return kRules[number_]; }

 private:
  static consteval std::size_t find(std::string_view name) {
    for (std::size_t i = 0; i < kRules.size(); ++i) {
      if (kRules[i] == name) return i;
    }
    throw "no such rule";  // Never at run time.
  }
  std::size_t number_;
};

// What a client can notice, and whoever started the nodes; the rest takes a look from inside.
constexpr bool clients_notice(Rule rule) {
  constexpr auto kNoticed = std::to_array<Rule>(
      {"replicas differ", "node does not open", "node stopped without a fault", "no progress",
       "request never answered", "impossible answer", "not linearizable",
       "not strictly serializable", "read level broken", "a key taken for another request",
       "acknowledged increments lost", "increments applied twice", "acknowledged row lost",
       "refused row inserted", "row inserted twice", "queued write lost", "queued write done twice",
       "money made or lost"});
  for (const Rule each : kNoticed)
    if (each.number() == rule.number()) return true;
  return false;
}

struct Violation {
  std::string rule;  // short and fixed: "two leaders in one term"
  std::string text;  // one line: who, what, which index
  TimePoint when{};  // virtual time
};

class Violations {
 public:
  void report(TimePoint when, Rule rule, std::string text) {
    if (clients_only_ && !clients_notice(rule)) return;
    if (!first_) first_ = Violation{std::string(rule.name()), std::move(text), when};
  }
  // From here on a broken promise counts only if clients_notice() it.
  void hear_clients_only() { clients_only_ = true; }
  // The rule was judged, so many times.
  void judged(Rule rule, std::uint64_t times = 1) { judged_[rule.number()] += times; }
  [[nodiscard]] const Judged& judged() const { return judged_; }
  [[nodiscard]] bool any() const { return first_.has_value(); }
  [[nodiscard]] const std::optional<Violation>& first() const { return first_; }

 private:
  std::optional<Violation> first_;
  bool clients_only_ = false;
  Judged judged_{};
};

}  // namespace lockstep::sim
