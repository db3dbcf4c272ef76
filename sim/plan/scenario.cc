#include "sim/plan/scenario.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "api/text/user_text.h"
#include "sim/check/history/history_text.h"
#include "sim/plan/fault_names.h"
#include "sim/plan/message_pick.h"

namespace lockstep::sim {
namespace {

constexpr Duration kScenarioLeadIn = milliseconds(200);  // From `ready` to the first step's wait.
constexpr std::size_t kScenarioStepsMax = 100;
constexpr std::uint64_t kScenarioNumberMax = 10'000;

using Names = std::span<const std::string_view>;
constexpr std::array kScenarioFaults = {
    Verb::kill,          Verb::power_loss,         Verb::partition,
    Verb::block_inbound, Verb::block_outbound,     Verb::pause,
    Verb::drop_messages, Verb::duplicate_messages, Verb::hold_messages};
// By FaultGroup. Files are written with the former names.
constexpr auto kEndActions =
    std::to_array<std::string_view>({"start", "heal", "resume", "release"});
constexpr auto kFormerEndActions =
    std::to_array<std::string_view>({"start", "mend", "thaw", "release"});
// By NodeRole, from `leader` on.
constexpr auto kScenarioRoles = std::to_array<std::string_view>(
    {"leader", "former leader", "follower", "other follower", "all"});
constexpr auto kPointNames =
    std::to_array<std::string_view>({"log-written", "log-synced", "vote-synced"});
constexpr std::array kPointTriggers = {Trigger::log_write, Trigger::log_sync, Trigger::vote_sync};

std::optional<std::size_t> position_in(Names names, std::string_view name) {
  const auto found = std::ranges::find(names, name);
  if (found == names.end()) return std::nullopt;
  return static_cast<std::size_t>(found - names.begin());
}

std::unexpected<Error> not_one_of(std::string_view key, std::string_view value, Names names) {
  return fail(Errc::invalid, fmt::format("\"{}\" is {}; expected one of: {}", key,
                                         json_string(value), fmt::join(names, ", ")));
}

Status read_action(std::string_view action, PlanStep& step) {
  step.set(Param::what, 0);
  for (const Names names : {Names(kEndActions), Names(kFormerEndActions)}) {
    if (!position_in(names, action)) continue;
    step.set_index(Param::what, position_in(names, action)).verb = Verb::end;
    return {};
  }
  step.verb = Verb::await_message;
  if (action == "pass") return {};
  std::vector<std::string_view> names;
  for (const Verb verb : kScenarioFaults) {
    step.verb = verb;
    names.push_back(verb_info(verb).name);
    if (names.back() == current_fault_name(action)) return {};
  }
  names.emplace_back("pass");
  names.insert(names.end(), kEndActions.begin(), kEndActions.end());
  return not_one_of("do", action, names);
}

// A step of the file, with the keys that are not parameters of a plan's step.
struct FileStep {
  PlanStep step{.role = NodeRole::all};
  Duration after{};
  bool awaits_leader = false;
};

Status read_key(std::string_view key, const check::Datum& value, FileStep& read) {
  PlanStep& step = read.step;
  if (key == "do") return read_action(value.name(), step);
  if (key == "when") {
    if (value.name() != "new leader") return fail(Errc::invalid, R"("when" must be "new leader")");
    read.awaits_leader = true;
  } else if (key == "who") {
    const auto role = position_in(kScenarioRoles, value.name());
    if (!role) return not_one_of(key, value.name(), kScenarioRoles);
    step.role = static_cast<NodeRole>(*role + 1);
  } else if (key == "at") {
    const auto point = position_in(kPointNames, value.name());
    if (!point) return not_one_of(key, value.name(), kPointNames);
    step.set(Param::on, static_cast<std::int64_t>(kPointTriggers.at(*point)));
  } else if (key == "message") {
    TRY(MessagePick{std::string(value.name())}.check());
    step.set_index(Param::message, position_in(message_types(), value.name()));
  } else if (key == "after_ms" || key == "nth" || key == "one_in") {
    const std::uint64_t min = key == "after_ms" ? 0 : 1;
    const auto number = check::to_unsigned(value.text);
    if (!number || *number < min || *number > kScenarioNumberMax)
      return fail(Errc::invalid, fmt::format(R"("{}" must be an integer from {} to {})", key, min,
                                             kScenarioNumberMax));
    const auto count = static_cast<std::int64_t>(*number);
    if (key == "after_ms") read.after = milliseconds(count);
    if (key == "one_in") step.set(Param::one_in, count);
    if (key == "nth" && count > 1) step.set(Param::nth, count);
  } else {
    return fail(Errc::invalid,
                "unknown key " + json_string(key) +
                    "; expected one of: when, after_ms, do, who, at, message, nth, one_in");
  }
  return {};
}

// Empty if the keys of the step go together.
std::string_view contradiction_in(const PlanStep& step) {
  const bool picks = step.get(Param::message) != 0;
  const bool has_point = step.get(Param::on) != 0;
  const bool has_share = step.get(Param::one_in) != 0;
  const bool is_of_messages = is_message_fault(step.verb) || step.verb == Verb::await_message;
  if (step.verb == Verb::heal) return R"(the key "do" is missing)";
  if (step.verb == Verb::end && step.role != NodeRole::all)
    return R"(this action applies to all nodes; remove "who")";
  if (has_point && step.verb != Verb::kill && step.verb != Verb::power_loss)
    return R"("at" is only valid with "kill" and "power_loss")";
  if (has_share && (picks || !is_message_fault(step.verb) || step.verb == Verb::hold_messages))
    return R"("one_in" is only valid with "drop_messages" and "duplicate_messages", )"
           R"(and not together with "message")";
  if (picks && !is_of_messages)
    return R"("message" is only valid with "drop_messages", "duplicate_messages", )"
           R"("hold_messages" and "pass")";
  if (!picks && (step.get(Param::nth) != 0 || (is_of_messages && !has_share)))
    return R"(the key "message" is missing)";
  if ((picks || has_point) && step.role == NodeRole::all)
    return R"(with "message" or "at", "who" must name a single node)";
  return "";
}

Status read_file_step(const check::Datum& datum, Plan& scenario) {
  if (datum.kind != check::Datum::Kind::map) return fail(Errc::invalid, "expected a JSON object");
  FileStep read;
  for (std::size_t i = 0; i + 1 < datum.items.size(); i += 2)
    TRY(read_key(datum.items[i].name(), datum.items[i + 1], read));
  if (const std::string_view why = contradiction_in(read.step); !why.empty())
    return fail(Errc::invalid, std::string(why));
  add_scenario_step(scenario, std::move(read.step), read.after, read.awaits_leader);
  return {};
}

std::string step_json(const PlanStep& step, Duration after, bool awaits_leader) {
  std::string text = fmt::format(R"({{{}"after_ms": {}, "do": "{}")",
                                 awaits_leader ? R"("when": "new leader", )" : "",
                                 after / milliseconds(1), scenario_action(step));
  if (step.role != NodeRole::none)
    text +=
        fmt::format(R"(, "who": "{}")", kScenarioRoles.at(static_cast<std::size_t>(step.role) - 1));
  for (std::size_t i = 0; i < kPointTriggers.size(); ++i)
    if (step.trigger() == kPointTriggers[i]) text += fmt::format(R"(, "at": "{}")", kPointNames[i]);
  if (step.trigger() == Trigger::message)
    text += fmt::format(R"(, "message": "{}", "nth": {})", step.message_type(),
                        std::max<std::int64_t>(step.get(Param::nth), 1));
  if (step.get(Param::one_in) > 0)
    text += fmt::format(R"(, "one_in": {})", step.get(Param::one_in));
  return text + "}";
}

}  // namespace

Plan empty_scenario() {
  return {.steps = {{.verb = Verb::ready}, {.at = kScenarioLeadIn, .verb = Verb::heal}},
          .is_scenario = true,
          .line_unit = "step"};
}

void add_scenario_step(Plan& scenario, PlanStep step, Duration after, bool awaits_leader) {
  const Duration before = scenario.steps.back().at;
  scenario.steps.pop_back();
  step.line = scenario.steps.back().line + 1;
  step.at = before + after;
  if (step.verb == Verb::end) step.role = NodeRole::none;
  if (is_fault(step.verb)) {
    const bool picks = step.trigger() == Trigger::message;
    const bool crashes = fault_group(step.verb) == FaultGroup::crashes;
    if (!picks || step.verb == Verb::hold_messages)
      step.set(crashes ? Param::restart : Param::length, kForever);
    step.set(Param::wait, step.trigger() == Trigger::none ? 0 : 1);
  }
  if (awaits_leader)
    scenario.steps.push_back({.at = before, .verb = Verb::await_leader, .line = step.line});
  scenario.steps.push_back(std::move(step));
  scenario.steps.push_back({.at = before + after, .verb = Verb::heal});
}

Result<Plan> parse_scenario(std::string_view json) {
  if (json.starts_with("\xFF\xFE") || json.starts_with("\xFE\xFF") || json.contains('\0'))
    return fail(Errc::invalid, "the file is UTF-16 or binary; save the scenario as UTF-8");
  check::DatumReader reader(api::without_bom(json));
  if (reader.at_end()) return fail(Errc::invalid, "the scenario is empty");
  TRY_ASSIGN(const check::Datum datum, reader.next());
  const check::Datum* version = datum.find("story");
  const check::Datum* steps = datum.find("steps");
  if (version == nullptr || version->text != "1")
    return fail(Errc::invalid, R"(not a scenario file: expected a JSON object with "story": 1)");
  if (steps == nullptr || steps->kind != check::Datum::Kind::list || steps->items.empty() ||
      steps->items.size() > kScenarioStepsMax)
    return fail(Errc::invalid, R"("steps" must be an array of 1 to 100 steps)");
  if (!reader.at_end())
    return fail(Errc::invalid, "unexpected text after the scenario's closing brace");
  Plan scenario = empty_scenario();
  if (const check::Datum* breaks = datum.find("breaks")) scenario.violates = breaks->text;
  // The text format has one line for it.
  std::ranges::replace(scenario.violates, '\n', ' ');
  if (const check::Datum* omitted = datum.find("not_mappable"))
    for (const check::Datum& each : omitted->items) scenario.omitted.push_back(each.text);
  for (std::size_t i = 0; i < steps->items.size(); ++i)
    if (const Status read = read_file_step(steps->items[i], scenario); !read)
      return fail(Errc::invalid, fmt::format("step {} (line {}): {}", i + 1, steps->items[i].line,
                                             read.error().text));
  return scenario;
}

Result<Plan> parse_plan_or_scenario(std::string_view text) {
  const std::string_view body = api::without_bom(text);
  const std::size_t first = body.find_first_not_of(" \t\r\n");
  const bool is_json =
      first != std::string_view::npos && (body[first] == '{' || body[first] == '[');
  return is_json ? parse_scenario(text) : parse_plan(text);
}

std::string scenario_json(const Plan& scenario) {
  std::vector<std::string> parts;
  Duration before = kScenarioLeadIn;
  bool awaits_leader = false;
  for (const PlanStep& step : scenario.steps) {
    if (step.verb == Verb::ready || step.verb == Verb::heal) continue;
    if (step.verb != Verb::await_leader)
      parts.push_back(step_json(step, step.at - before, awaits_leader));
    awaits_leader = step.verb == Verb::await_leader;
    before = step.at;
  }
  std::string text = fmt::format("{{\"story\": 1, \"steps\": [\n  {}]", fmt::join(parts, ",\n  "));
  if (!scenario.violates.empty()) text += ",\n \"breaks\": " + json_string(scenario.violates);
  parts.clear();
  for (const std::string& each : scenario.omitted) parts.push_back(json_string(each));
  if (!parts.empty()) text += fmt::format(",\n \"not_mappable\": [{}]", fmt::join(parts, ", "));
  return text + "}\n";
}

std::string_view scenario_action(const PlanStep& step) {
  if (step.verb == Verb::await_message) return "pass";
  if (step.verb == Verb::end) return kFormerEndActions.at(step.choice(Param::what));
  const FaultNames names = fault_names(verb_info(step.verb).name);
  return names.scenario.empty() ? names.name : names.scenario;
}

std::string_view scenario_action(FaultGroup group) {
  return kFormerEndActions.at(static_cast<std::size_t>(group));
}

}  // namespace lockstep::sim
