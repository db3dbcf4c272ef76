// Prints a plan in the format that parse_plan() reads.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "sim/plan/plan.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kPlanColumns = 100;

// `value` divided by 10^`digits`, with at least `decimals_min` decimals and no other trailing zero.
std::string decimal_text(std::int64_t value, std::size_t digits, std::size_t decimals_min) {
  std::string text = fmt::format("{:0{}}", std::abs(value), digits + 1);
  text.insert(text.size() - digits, ".");
  for (std::size_t left = digits; left > decimals_min && text.back() == '0'; --left)
    text.pop_back();
  if (text.back() == '.') text.pop_back();
  return (value < 0 ? "-" : "") + text;
}

std::string plan_node_name(std::size_t node) {
  return fmt::format("n{}", node + 1);
}

std::string param_text(const PlanStep& step, Param param) {
  const ParamInfo& info = param_info(param);
  switch (info.type) {
    case ParamType::flag:
      return std::string(info.name);
    case ParamType::bits:
      return fmt::format("{}={}", info.name, static_cast<std::uint64_t>(step.get(param)));
    case ParamType::duration:
      if (step.duration(param) == kForever) return fmt::format("{}=forever", info.name);
      return fmt::format("{}={}", info.name, plan_duration_text(step.duration(param)));
    case ParamType::node:
      return fmt::format("{}={}", info.name, plan_node_name(*step.node(param)));
    case ParamType::choice:
      return fmt::format("{}={}", info.name, info.choices.at(step.choice(param)));
    case ParamType::number:
      break;
  }
  return fmt::format("{}={}", info.name, step.get(param));
}

// As many lines that begin with `keyword` as the words need.
std::string wrapped_lines(std::string_view keyword, const std::vector<std::string>& words) {
  std::string text;
  std::string line;
  for (const std::string& word : words) {
    if (!line.empty() && line.size() + word.size() >= kPlanColumns) {
      text += line + "\n";
      line.clear();
    }
    if (line.empty()) line = keyword;
    line += " " + word;
  }
  return line.empty() ? text : text + line + "\n";
}

}  // namespace

std::string plan_time_text(Duration time) {
  return decimal_text(time.count(), 9, 3);
}

std::string plan_duration_text(Duration span) {
  if (std::chrono::abs(span) >= seconds(1)) return decimal_text(span.count(), 9, 0) + "s";
  return decimal_text(span.count(), 6, 0) + "ms";
}

std::string step_text(const PlanStep& step) {
  const VerbInfo& verb = verb_info(step.verb);
  std::string text = fmt::format("{} {}", plan_time_text(step.at), verb.name);
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < kPlanNodesMax; ++i)
    if ((step.nodes >> i & 1) != 0) nodes.push_back(plan_node_name(i));
  if (step.role != NodeRole::none)
    nodes = {std::string(kNodeRoleNames.at(static_cast<std::size_t>(step.role)))};
  if (verb.targets == Targets::name) text += " " + step.name;
  if (verb.targets == Targets::set && nodes.empty()) text += " none";
  if (!nodes.empty()) text += fmt::format(" {}", fmt::join(nodes, ","));
  if (is_operation(step.verb) && !step.name.empty()) text += " name=" + step.name;
  for (std::size_t i = 0; i < kParams; ++i)
    if (step.params[i] != 0) text += " " + param_text(step, static_cast<Param>(i));
  for (const NodeDelay& each : step.delays) {
    text += &each == step.delays.data() ? fmt::format(" {}=", verb.delays) : ",";
    text += plan_node_name(each.node) + "+" + plan_duration_text(each.delay);
  }
  return text;
}

std::string plan_text(const Plan& plan) {
  std::string text = "lockstep-plan 1\n";
  if (plan.is_scenario) text += "scenario\n";
  if (!plan.bug.empty()) text += fmt::format("bug {}\n", plan.bug);
  if (!plan.violates.empty()) text += fmt::format("violates {}\n", plan.violates);
  text += fmt::format("nodes {}{}\n", plan.nodes, plan.learner ? " learner" : "");
  text += fmt::format("noise {}\n", plan.noise);
  if (plan.base_seed) text += fmt::format("base-seed {}\n", *plan.base_seed);
  std::vector<std::string> words;
  for (const PlanSetting& setting : plan.settings)
    words.push_back(setting.name + "=" +
                    (setting.is_duration ? plan_duration_text(Duration(setting.value))
                                         : std::to_string(setting.value)));
  text += wrapped_lines("set", words) + "\n";
  std::optional<std::size_t> leader;
  for (const PlanStep& step : plan.steps) {
    const bool is_marker = step.verb < Verb::kill;
    if (!is_marker && step.leader != leader) {
      leader = step.leader;
      text += fmt::format("leader {}\n", leader ? plan_node_name(*leader) : "none");
    }
    text += step_text(step) + "\n";
  }
  words.clear();
  for (const std::uint16_t each : plan.checkpoints) words.push_back(fmt::format("{:04x}", each));
  std::string trailer = wrapped_lines("checkpoints", words);
  if (plan.workload_requests > 0)
    trailer += fmt::format("workload-requests {}\n", plan.workload_requests);
  if (plan.hash) trailer += fmt::format("hash {:016x}\n", *plan.hash);
  return trailer.empty() ? text : text + "\n" + trailer;
}

}  // namespace lockstep::sim
