// Violation: the first broken promise of a run. One is enough: what follows a broken promise proves
// nothing. Every promise that a judge may find broken has its name in kInvariants, and is counted
// each time it is judged: one that never was has not been kept, but not been looked at.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <source_location>
#include <string>
#include <string_view>

#include "base/time.h"
#include "sim/oracles/invariants.h"

namespace lockstep::sim {

inline constexpr std::size_t kRuleCount = kInvariants.size();
using Judged = std::array<std::uint64_t, kRuleCount>;

// One of kInvariants, by its name; any other text does not compile.
class Rule {
 public:
  consteval Rule(const char* name) : number_(find(name)) {}  // NOLINT: reads as its name.
  [[nodiscard]] constexpr std::size_t number() const { return number_; }
  [[nodiscard]] constexpr std::string_view name() const { return kInvariants[number_].rule; }

 private:
  static consteval std::size_t find(std::string_view name) {
    for (std::size_t i = 0; i < kInvariants.size(); ++i) {
      if (kInvariants[i].rule == name) return i;
    }
    throw "no such rule";  // Never at run time.
  }
  std::size_t number_;
};

// A rule, and the line that checks it. Many lines check "no progress", and failures at two of them
// rarely have one cause. A function that reports for its callers takes a PlacedRule, so that the
// place is the caller's.
class PlacedRule : public Rule {
 public:
  // Both conversions are implicit, because they must happen at the caller's line.
  constexpr PlacedRule(Rule rule, std::source_location place = std::source_location::current())
      : Rule(rule), place_(place) {}
  consteval PlacedRule(const char* name,
                       std::source_location place = std::source_location::current())
      : Rule(name), place_(place) {}

  // "sim/run/calm.cc:50".
  [[nodiscard]] std::string place() const {
    return std::string(place_.file_name()) + ':' + std::to_string(place_.line());
  }

 private:
  std::source_location place_;
};

// What a client can notice, and whoever started the nodes; the rest takes a look from inside.
constexpr bool clients_notice(Rule rule) {
  constexpr auto kNoticed = std::to_array<Rule>(
      {"replicas differ", "node failed to start", "node stopped without a fault", "no progress",
       "request never answered", "unexpected response", "not linearizable",
       "not strictly serializable", "history contradicts the committed log",
       "idempotency key conflict mishandled", "acknowledged increments lost",
       "increments applied twice", "acknowledged row lost", "rejected write took effect",
       "row inserted twice", "queued write lost", "queued write applied twice",
       "bank total changed"});
  for (const Rule each : kNoticed)
    if (each.number() == rule.number()) return true;
  return false;
}

// It begins each line of a violation's text that describes a cluster which a drill has started.
inline constexpr std::string_view kOtherClusterLine = "\ndrill cluster ";

struct Violation {
  std::string rule;  // short and fixed: "two leaders in one term"
  std::string text;  // one line: who, what, which index
  TimePoint when{};  // virtual time
  // The file and line that reported it, or of a failed CHECK. It is empty for other failures.
  std::string place = {};
};

class Violations {
 public:
  void report(TimePoint when, PlacedRule rule, std::string text) {
    if (clients_only_ && !clients_notice(rule)) return;
    if (!first_) first_ = Violation{std::string(rule.name()), std::move(text), when, rule.place()};
  }
  // Appends to the text of the violation, if there is one.
  void add_detail(std::string_view text) {
    if (first_) first_->text += text;
  }
  // Ends the run as a violation would, but with an empty rule: the run has no verdict.
  void give_up() {
    if (!first_) first_ = Violation{};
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
