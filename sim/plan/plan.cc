#include "sim/plan/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <map>
#include <utility>

#include "base/check.h"
#include "sim/plan/message_pick.h"

namespace lockstep::sim {

const VerbInfo& verb_info(Verb verb) {
  using P = Param;
  using T = Targets;
  // An operation takes every parameter of a request, and ignores those that do not apply to it.
  const auto operation = [](std::string_view name) {
    return VerbInfo{
        name,
        T::one,
        {P::op, P::key, P::expected, P::level, P::min_index, P::freshness, P::strict, P::backup,
         P::bytes, P::rounds, P::db_timeout, P::seed, P::unified, P::idempotent, P::reuse_key},
        "retry"};
  };
  static const VerbInfo kVerbs[] = {
      {"ready", T::none, {}},
      {"calm", T::none, {}},
      {"heal", T::none, {}},
      {"reseed", T::none, {P::seed}},
      {"await_leader", T::none, {}},
      {"await_message", T::one, {P::message, P::nth}},
      {"end", T::none, {P::what}},
      {"workload", T::name, {P::length}},
      operation("write"),
      operation("cas"),
      operation("read"),
      operation("read_all"),
      operation("increment"),
      operation("transfer"),
      operation("read_bank"),
      operation("insert"),
      operation("schema_change"),
      operation("transaction"),
      operation("generated_sql"),
      operation("queued_write"),
      operation("generated_transaction"),
      operation("interactive_transaction"),
      operation("interactive_transfer"),
  };
  constexpr auto kFaultVerbs =
      static_cast<std::size_t>(Verb::workload) - static_cast<std::size_t>(Verb::kill);
  static_assert(std::size(kVerbs) + kFaultVerbs == static_cast<std::size_t>(Verb::count_));
  if (is_fault(verb)) return fault_verb_info(verb);
  return kVerbs[static_cast<std::size_t>(verb) - (verb < Verb::kill ? 0 : kFaultVerbs)];
}

const ParamInfo& param_info(Param param) {
  using T = ParamType;
  constexpr std::int64_t kLong = kPlanTimeMax.count();
  constexpr std::int64_t kMany = 1'000'000'000;
  static const ParamInfo kInfos[] = {
      {"op", T::number, 1, kMany},
      {"key", T::number, 1, 100},
      {"expected", T::number, 0, kMany},
      {"level", T::choice, 0, 0, {"none", "weak", "linearizable", "strong"}},
      {"min_index", T::number, 0, kMany},
      {"freshness", T::duration, 0, kLong},
      {"strict", T::flag},
      {"backup", T::flag},
      {"bytes", T::number, 0, 4 << 20},
      {"rounds", T::number, 0, 10'000},
      {"db_timeout", T::duration, 0, kLong},
      {"seed", T::bits},
      {"skip", T::number, 0, 100'000'000},
      {"unified", T::flag},
      {"idempotent", T::flag},
      {"reuse_key", T::node},
      {"to", T::node},
      {"via", T::node},
      {"force", T::flag},
      {"leave", T::flag},
      {"worker", T::choice, 0, 0, {"log", "apply", "background", "read"}},
      {"call", T::choice, 0, 0, {"rename", "sync", "list"}},
      {"count", T::number, 1, 1'000},
      {"operations", T::number, 0, kMany},
      {"power", T::flag},
      {"loses",
       T::choice,
       0,
       0,
       {"all", "suffix", "some_writes", "some_512B_sectors", "some_4KiB_sectors"}},
      {"ppm", T::number, -500'000, 500'000},
      {"by", T::duration, -kLong, kLong},
      {"one_in", T::number, 1, 10'000},
      {"what", T::choice, 0, 0, {"crashes", "partitions", "pauses", "messages"}},
      {"for", T::duration, 0, kLong},
      {"restart", T::duration, 0, kLong},
      {"on", T::choice, 0, 0, {"elected",       "admitted",        "vote",
                               "ack",           "read_round",      "snapshot_request",
                               "log_write",     "wal_write",       "vote_sync",
                               "database_sync", "file_sync",       "reopen",
                               "log_sync",      "start",           "repair",
                               "stop",          "forced_recovery", "transfer",
                               "commit",        "keyed_commit",    "commit_proposed",
                               "retry",         "store_request",   "store_write",
                               "campaign",      "catch_up"}},
      {"message", T::choice, 0, 0, message_types()},
      {"of", T::node},
      {"nth", T::number, 1, kMany},
      {"after", T::duration, 0, kLong},
      {"wait", T::flag},
  };
  static_assert(std::size(kInfos) == kParams);
  return kInfos[static_cast<std::size_t>(param)];
}

std::optional<FaultGroup> fault_group(Verb verb) {
  if (verb == Verb::pause) return FaultGroup::pauses;
  if (is_message_fault(verb)) return FaultGroup::messages;
  if (verb >= Verb::partition && verb <= Verb::clog) return FaultGroup::partitions;
  if (std::ranges::count(verb_info(verb).params, Param::restart) > 0) return FaultGroup::crashes;
  return std::nullopt;
}

namespace {

Status check_trigger(const PlanStep& step) {
  const Trigger trigger = step.trigger();
  for (const Param param : {Param::of, Param::nth, Param::after, Param::wait})
    if (trigger == Trigger::none && step.get(param) != 0)
      return fail(Errc::invalid,
                  fmt::format("{} requires on=EVENT or message=TYPE", param_info(param).name));
  if (trigger == Trigger::message && step.get(Param::on) != 0)
    return fail(Errc::invalid, "use only one of on=EVENT and message=TYPE");
  if (trigger == Trigger::none || trigger == Trigger::elected || step.node(Param::of)) return {};
  if (step.nodes == 0 && step.role == NodeRole::none)
    return fail(Errc::invalid, "add of=NODE to say whose event the step waits for");
  return {};
}

Status check_message_step(const PlanStep& step) {
  const std::string_view verb = verb_info(step.verb).name;
  const bool picks = step.trigger() == Trigger::message;
  if (step.verb == Verb::await_message || step.verb == Verb::hold_messages) {
    if (!picks) return fail(Errc::invalid, fmt::format("{} requires message=TYPE", verb));
  } else if (picks == (step.get(Param::one_in) != 0)) {
    return fail(Errc::invalid, fmt::format("{} requires either message=TYPE or one_in=N", verb));
  }
  if (picks && step.verb != Verb::hold_messages && step.get(Param::length) != 0)
    return fail(Errc::invalid,
                fmt::format("{} with message=TYPE acts on one message; remove `for`, or use "
                            "one_in=N to act on all messages for a time",
                            verb));
  if (picks && (step.get(Param::of) != 0 || step.get(Param::after) != 0))
    return fail(Errc::invalid,
                fmt::format("{} acts on the message itself; remove `of` and `after`", verb));
  return {};
}

}  // namespace

Status check_step(const PlanStep& step) {
  if (is_message_fault(step.verb) || step.verb == Verb::await_message)
    TRY(check_message_step(step));
  TRY(check_trigger(step));
  if (step.verb == Verb::end && step.get(Param::what) == 0)
    return fail(Errc::invalid, "end requires what=crashes, partitions, pauses or messages");
  if (step.verb == Verb::clog && !step.node(Param::to))
    return fail(Errc::invalid, "clog requires to=NODE");
  if (step.verb == Verb::clock_jump && step.get(Param::by) < 0)
    return fail(Errc::invalid, "the monotonic clock cannot jump back; use wall_clock_jump");
  return {};
}

std::string_view PlanStep::message_type() const {
  if (get(Param::message) == 0) return {};
  return param_info(Param::message).choices.at(choice(Param::message));
}

std::size_t PlanStep::node() const {
  CHECK(nodes != 0);
  return static_cast<std::size_t>(std::countr_zero(nodes));
}

// A node or a choice is stored as its index plus one, so that zero means "not given".
std::optional<std::size_t> PlanStep::node(Param param) const {
  if (get(param) == 0) return std::nullopt;
  return static_cast<std::size_t>(get(param) - 1);
}

std::size_t PlanStep::choice(Param param, std::size_t otherwise) const {
  return node(param).value_or(otherwise);
}

PlanStep& PlanStep::set(Param param, std::int64_t value) {
  params[static_cast<std::size_t>(param)] = value;
  return *this;
}

PlanStep& PlanStep::set_index(Param param, std::optional<std::size_t> index) {
  return set(param, index ? static_cast<std::int64_t>(*index) + 1 : 0);
}

void PlanStep::map_nodes(const std::function<std::size_t(std::size_t)>& map) {
  std::uint64_t mapped = 0;
  for (std::size_t i = 0; i < kPlanNodesMax; ++i)
    if ((nodes >> i & 1) != 0) mapped |= std::uint64_t{1} << map(i);
  nodes = mapped;
  if (leader) leader = map(*leader);
  for (NodeDelay& each : delays) each.node = map(each.node);
  for (const Param param : {Param::reuse_key, Param::to, Param::via, Param::of})
    if (const auto named = node(param)) set_index(param, map(*named));
}

PlanStep step_on(Verb verb, std::size_t node) {
  return {.verb = verb, .nodes = std::uint64_t{1} << node};
}

void sort_steps(std::vector<PlanStep>& steps) {
  std::multimap<Duration, PlanStep> by_time;
  for (PlanStep& step : steps) by_time.emplace(step.at, std::move(step));
  steps.clear();
  for (auto& [time, step] : by_time) steps.push_back(std::move(step));
}

const PlanStep* Plan::find(Verb verb) const {
  const auto found = std::ranges::find(steps, verb, &PlanStep::verb);
  return found == steps.end() ? nullptr : &*found;
}

}  // namespace lockstep::sim
