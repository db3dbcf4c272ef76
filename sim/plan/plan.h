// Plan: a run as data. It lists the settings, faults and client operations that a seed would draw
// at random, so that they can be replayed, reduced and edited. docs/testing/plans.md describes the
// file format.
//
//   lockstep-plan 1
//   0.412 ready
//   leader n3
//   0.450 write n1 op=98 key=2
//   0.469 power_loss n3 restart=1.2s
//   1.900 heal
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "sim/plan/verbs.h"

namespace lockstep::sim {

inline constexpr std::size_t kPlanNodesMax = 9;  // Including the learner.
inline constexpr Duration kPlanTimeMax = seconds(1'000'000);
// Written as "forever". A fault of this length lasts until an `end` step or `heal`.
inline constexpr Duration kForever = kPlanTimeMax;
// A step that holds up the plan waits this long for its leader or event.
inline constexpr Duration kStepWaitMax = seconds(5);

constexpr bool is_fault(Verb verb) {
  return verb >= Verb::kill && verb < Verb::workload;
}
constexpr bool is_message_fault(Verb verb) {
  return verb >= Verb::drop_messages && verb <= Verb::hold_messages;
}
constexpr bool is_operation(Verb verb) {
  return verb >= Verb::write;
}
// Whether such a step may come after `heal`, or during a calm period.
constexpr bool may_follow_heal(Verb verb) {
  return is_operation(verb) || verb == Verb::heal || verb == Verb::reseed ||
         verb == Verb::restore_member || verb == Verb::cancel_write;
}

// The `name=value` parameters of a step. Each is zero unless the step gives it.
enum class Param : std::uint8_t {
  op,
  key,
  expected,
  level,
  min_index,
  freshness,
  strict,
  backup,
  bytes,
  rounds,
  db_timeout,
  seed,
  skip,
  unified,
  idempotent,
  reuse_key,
  to,
  via,
  force,
  leave,
  worker,
  call,
  count,
  operations,
  power,
  loses,
  ppm,
  by,
  one_in,
  what,    // A FaultGroup.
  length,  // Written as "for".
  restart,
  on,       // A Trigger. The step waits for that event, from its time on.
  message,  // In place of `on`: the step waits for a message of this type.
  of,
  nth,
  after,
  wait,  // Later steps move by the time that this one waits for its event.
  count_
};
inline constexpr std::size_t kParams = static_cast<std::size_t>(Param::count_);

// An event in a node that a fault can wait for.
enum class Trigger : std::uint8_t {
  none,
  elected,
  admitted,
  vote,
  ack,
  read_round,
  snapshot_request,
  log_write,
  wal_write,
  vote_sync,
  database_sync,
  file_sync,
  reopen,
  log_sync,
  // MomentWatch (sim/faults/moment_watch.h) reports those from here to `catch_up`.
  start,
  repair,
  stop,
  forced_recovery,
  transfer,
  commit,
  keyed_commit,
  commit_proposed,
  retry,
  store_request,
  store_write,
  campaign,
  catch_up,
  message,  // Param::on never has this value; see Param::message.
  count_
};

enum class FaultGroup : std::uint8_t { crashes, partitions, pauses, messages };
// The group of the `end` step that ends this fault, if there is one.
std::optional<FaultGroup> fault_group(Verb verb);

// A step may name a role in place of a node. NodeNames (node_names.h) says which node has it.
enum class NodeRole : std::uint8_t { none, leader, former_leader, follower, other_follower, all };
inline constexpr auto kNodeRoleNames = std::to_array<std::string_view>(
    {"", "leader", "former_leader", "follower", "other_follower", "all"});

struct NodeDelay {
  std::size_t node = 0;
  Duration delay{};
  friend bool operator==(const NodeDelay&, const NodeDelay&) = default;
};

// Nodes are numbered from 0 here, and named from n1 in the file.
struct PlanStep {
  Duration at{};  // Since the nodes were first started.
  Verb verb = Verb::heal;
  std::uint64_t nodes = 0;         // One bit for each node that the step names.
  NodeRole role = NodeRole::none;  // In place of `nodes`.
  // The node that led when the step was recorded. If another one leads in a replay, the two
  // exchange their names for this and later steps.
  std::optional<std::size_t> leader = {};
  std::array<std::int64_t, kParams> params = {};
  std::vector<NodeDelay> delays = {};  // An operation's retries, or a forced recovery's restarts.
  std::string name = {};               // Of a workload.
  std::size_t line = 0;                // In the file, if the step was read from one.

  // Precondition: the step names a node.
  [[nodiscard]] std::size_t node() const;
  [[nodiscard]] std::int64_t get(Param param) const {
    return params[static_cast<std::size_t>(param)];
  }
  [[nodiscard]] Duration duration(Param param) const { return Duration(get(param)); }
  [[nodiscard]] std::optional<std::size_t> node(Param param) const;
  // The position of the value in ParamInfo::choices, or `otherwise`.
  [[nodiscard]] std::size_t choice(Param param, std::size_t otherwise = 0) const;
  [[nodiscard]] Trigger trigger() const {
    return get(Param::message) != 0 ? Trigger::message : static_cast<Trigger>(get(Param::on));
  }
  // The value of Param::message, or an empty string.
  [[nodiscard]] std::string_view message_type() const;
  // Whether later steps wait for this step's event.
  [[nodiscard]] bool awaits_event() const {
    return verb == Verb::await_message || get(Param::wait) != 0;
  }
  // Whether later steps wait for this one at all. If what it waits for does not come within
  // kStepWaitMax, the plan continues at `heal`.
  [[nodiscard]] bool holds_up_plan() const {
    return verb == Verb::await_leader || role != NodeRole::none || awaits_event();
  }

  PlanStep& set(Param param, std::int64_t value);
  PlanStep& set(Param param, Duration value) { return set(param, value.count()); }
  // For parameters that name a node or a choice.
  PlanStep& set_index(Param param, std::optional<std::size_t> index);
  // Replaces every node that the step mentions, the leader included.
  void map_nodes(const std::function<std::size_t(std::size_t)>& map);

  friend bool operator==(const PlanStep&, const PlanStep&) = default;
};
// A step that names one node.
PlanStep step_on(Verb verb, std::size_t node);

// By time. Steps of the same time keep their order.
void sort_steps(std::vector<PlanStep>& steps);

struct PlanSetting {
  std::string name;
  std::int64_t value = 0;  // Nanoseconds if `is_duration`.
  bool is_duration = false;
  std::size_t line = 0;
  friend bool operator==(const PlanSetting&, const PlanSetting&) = default;
};

struct Plan {
  std::size_t nodes = 3;    // Voters.
  bool learner = false;     // One more node, which does not vote.
  std::uint64_t noise = 1;  // The seed of all delays, timeouts and losses that no step determines.
  // Settings that `settings` does not list are those of this seed, or else the defaults.
  std::optional<std::uint64_t> base_seed = {};
  std::vector<PlanSetting> settings = {};
  std::vector<PlanStep> steps = {};  // In the order of their times. Exactly one is `heal`.
  // Clients choose their own requests from `ready` until `heal`, and only the invariants that
  // clients can observe are checked, as on real nodes. See scenario.h.
  bool is_scenario = false;
  // What PlanStep::line counts: "step" for a plan that was read from JSON.
  std::string_view line_unit = "line";

  // What the run did when the plan was written. None of it affects a replay.
  std::string bug = {};                   // The injected bug that was enabled.
  std::string violates = {};              // The invariant.
  std::vector<std::string> omitted = {};  // The parts of the run that a scenario cannot express.
  std::uint64_t workload_requests = 0;
  std::optional<std::uint64_t> hash = {};
  std::vector<std::uint16_t> checkpoints = {};  // Part of the trace hash at each step's time.

  [[nodiscard]] std::size_t machines() const { return nodes + (learner ? 1 : 0); }
  // The first step with this verb, or null.
  [[nodiscard]] const PlanStep* find(Verb verb) const;

  friend bool operator==(const Plan&, const Plan&) = default;
};

enum class Targets : std::uint8_t { none, one, set, name };
struct VerbInfo {
  std::string_view name;
  Targets targets;
  std::vector<Param> params;     // Every fault also takes the parameters from `on` to `wait`.
  std::string_view delays = {};  // The parameter that holds PlanStep::delays, if any.
};
const VerbInfo& verb_info(Verb verb);
// The part of verb_info() that reads the table in sim/faults/.
const VerbInfo& fault_verb_info(Verb verb);

enum class ParamType : std::uint8_t { number, bits, flag, duration, node, choice };
struct ParamInfo {
  std::string_view name;
  ParamType type;
  std::int64_t min = 0;  // Of a number or duration.
  std::int64_t max = 0;
  std::vector<std::string_view> choices = {};
};
const ParamInfo& param_info(Param param);

// Errc::invalid: the parameters of the step contradict each other, or one is missing.
Status check_step(const PlanStep& step);

// Errc::invalid: "line N: " and what is wrong there. Operations without `op` get unused numbers,
// and a plan without `heal` gets one a second after its last step. The names and ranges of the
// settings are checked by plan_swarm().
Result<Plan> parse_plan(std::string_view text);
// parse_plan() returns the same plan for this text, but for the line numbers.
std::string plan_text(const Plan& plan);
// One line without its end, such as "0.469 power_loss n3 restart=1.2s".
std::string step_text(const PlanStep& step);
// "1.250": seconds with three to nine decimals.
std::string plan_time_text(Duration time);
// "250ms" or "1.5s", without rounding.
std::string plan_duration_text(Duration span);

}  // namespace lockstep::sim
