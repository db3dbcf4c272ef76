// Reads a plan file. Every error names its line and what was expected there.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "api/text/user_text.h"
#include "sim/check/history/printable.h"
#include "sim/plan/fault_names.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {
namespace {

using Words = std::span<const std::string_view>;
constexpr std::size_t kQuotedBytesMax = 60;
constexpr std::array kTriggerParams = {Param::on,  Param::message, Param::of,
                                       Param::nth, Param::after,   Param::wait};

std::unexpected<Error> expected(std::string_view what, std::string_view got) {
  return fail(Errc::invalid, fmt::format("expected {}, got '{}'", what,
                                         check::printable(got.substr(0, kQuotedBytesMax))));
}

std::vector<std::string_view> split_at(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(separators), text.size());
    if (end > 0) parts.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

template <class Number>
std::optional<Number> whole_number(std::string_view text, int base = 10) {
  Number value = 0;
  const auto [stop, problem] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (problem != std::errc{} || stop != text.data() + text.size()) return std::nullopt;
  return value;
}

// The decimal number times 10^`digits`, if that is a whole number of nanoseconds in range.
std::optional<Duration> scaled_decimal(std::string_view text, std::size_t digits) {
  const std::size_t dot = std::min(text.find('.'), text.size());
  std::string fraction(text.substr(std::min(dot + 1, text.size())));
  if (dot == 0 || text.substr(0, dot) == "-" || fraction.size() > digits) return std::nullopt;
  fraction.resize(digits, '0');
  const auto value = whole_number<std::int64_t>(std::string(text.substr(0, dot)) + fraction);
  if (!value || *value > kPlanTimeMax.count() || *value < -kPlanTimeMax.count())
    return std::nullopt;
  return Duration(*value);
}

std::optional<Duration> duration_of(std::string_view text) {
  constexpr std::pair<std::string_view, std::size_t> kUnits[] = {
      {"ns", 0}, {"us", 3}, {"ms", 6}, {"s", 9}};
  for (const auto& [unit, digits] : kUnits)
    if (text.ends_with(unit))
      return scaled_decimal(text.substr(0, text.size() - unit.size()), digits);
  return std::nullopt;
}

class PlanParser {
 public:
  Result<Plan> parse(std::string_view text) {
    while (!text.empty()) {
      const std::size_t end = std::min(text.find('\n'), text.size());
      const std::string_view line = text.substr(0, end);
      text.remove_prefix(std::min(end + 1, text.size()));
      ++line_;
      const auto words = split_at(line.substr(0, line.find('#')), " \t\r");
      if (words.empty()) continue;
      if (const Status read = read_line(words); !read)
        return fail(Errc::invalid, fmt::format("line {}: {}", line_, read.error().text));
    }
    if (!has_header_)
      return fail(Errc::invalid, "line 1: the file is empty; a plan begins with 'lockstep-plan 1'");
    complete();
    return std::move(plan_);
  }

 private:
  Status read_line(Words words) {
    const std::string all = fmt::format("{}", fmt::join(words, " "));
    if (!std::exchange(has_header_, true))
      return all == "lockstep-plan 1" ? Status() : expected("'lockstep-plan 1'", all);
    const std::string_view first = words.front();
    const Words rest = words.subspan(1);
    if (first[0] >= '0' && first[0] <= '9') return read_step(first, rest);
    if (first == "set") return read_settings(rest);
    if (first == "checkpoints") return read_checkpoints(rest);
    const std::string value = fmt::format("{}", fmt::join(rest, " "));
    if (first == "leader") return read_leader(value);
    if (!keywords_.insert(std::string(first)).second)
      return fail(Errc::invalid, fmt::format("the plan has a '{}' line already", first));
    if (first == "nodes") return read_cluster(rest, value);
    if (first == "scenario") {
      plan_.is_scenario = true;
      return value.empty() ? Status() : expected("nothing after 'scenario'", value);
    }
    if (first == "bug" || first == "violates") {
      (first == "bug" ? plan_.bug : plan_.violates) = value;
      return {};
    }
    return read_number(first, value);
  }

  Status read_number(std::string_view keyword, std::string_view value) {
    const auto number = whole_number<std::uint64_t>(value, keyword == "hash" ? 16 : 10);
    if (keyword == "noise")
      plan_.noise = number.value_or(0);
    else if (keyword == "base-seed")
      plan_.base_seed = number;
    else if (keyword == "hash")
      plan_.hash = number;
    else if (keyword == "workload-requests")
      plan_.workload_requests = number.value_or(0);
    else
      return expected(
          "a time in seconds, or nodes, noise, set, leader, base-seed, scenario, bug, violates, "
          "checkpoints, workload-requests or hash",
          keyword);
    return number ? Status() : expected(fmt::format("a number after '{}'", keyword), value);
  }

  Status read_cluster(Words words, std::string_view value) {
    if (!plan_.steps.empty() || leader_)
      return fail(Errc::invalid, "'nodes' must come before the first step and 'leader' line");
    plan_.nodes = words.empty() ? 0 : whole_number<std::size_t>(words[0]).value_or(0);
    plan_.learner = words.size() == 2 && words[1] == "learner";
    if (plan_.nodes > 0 && plan_.nodes < kPlanNodesMax && (words.size() == 1 || plan_.learner))
      return {};
    return expected(fmt::format("1 to {} voters and optionally 'learner'", kPlanNodesMax - 1),
                    value);
  }

  Status read_leader(std::string_view value) {
    leader_.reset();
    if (value == "none") return {};
    TRY_ASSIGN(leader_, node_of(value));
    return {};
  }

  Status read_checkpoints(Words words) {
    for (const std::string_view word : words) {
      const auto value = whole_number<std::uint16_t>(word, 16);
      if (!value) return expected("four hexadecimal digits", word);
      plan_.checkpoints.push_back(*value);
    }
    return {};
  }

  Status read_settings(Words words) {
    for (const std::string_view word : words) {
      const std::size_t equals = std::min(word.find('='), word.size());
      const std::string_view value = word.substr(std::min(equals + 1, word.size()));
      const auto number = whole_number<std::int64_t>(value);
      const auto span = duration_of(value);
      if (!number && !span) return expected("NAME=NUMBER or NAME=DURATION", word);
      const std::string name(word.substr(0, equals));
      if (std::ranges::count(plan_.settings, name, &PlanSetting::name) > 0)
        return fail(Errc::invalid, fmt::format("{} is set twice", check::printable(name)));
      plan_.settings.push_back({name, span ? span->count() : *number, span.has_value(), line_});
    }
    return {};
  }

  [[nodiscard]] Result<std::size_t> node_of(std::string_view name) const {
    const auto number = name.starts_with('n') ? whole_number<std::size_t>(name.substr(1)) : 0;
    if (number.value_or(0) == 0 || *number > plan_.machines())
      return expected(fmt::format("a node from n1 to n{}", plan_.machines()), name);
    return *number - 1;
  }

  static Result<Verb> verb_of(std::string_view name) {
    std::vector<std::string_view> names;
    for (std::size_t i = 0; i < static_cast<std::size_t>(Verb::count_); ++i) {
      names.push_back(verb_info(static_cast<Verb>(i)).name);
      if (names.back() == current_fault_name(name)) return static_cast<Verb>(i);
    }
    return fail(Errc::invalid, fmt::format("no step is named '{}'; expected one of {}",
                                           check::printable(name.substr(0, kQuotedBytesMax)),
                                           fmt::join(names, ", ")));
  }

  Status read_step(std::string_view time, Words words) {
    const auto at = scaled_decimal(time, 9);
    if (!at) return expected("a time from 0 to 1000000 seconds, such as 1.25", time);
    if (!plan_.steps.empty() && *at < plan_.steps.back().at)
      return fail(Errc::invalid,
                  fmt::format("the time {} is earlier than that of line {}; sort the steps by time",
                              time, plan_.steps.back().line));
    TRY_ASSIGN(const Verb verb, verb_of(words.empty() ? "" : words[0]));
    PlanStep step{.at = *at, .verb = verb, .line = line_};
    if (verb >= Verb::kill) step.leader = leader_;
    words = words.subspan(1);
    if (verb_info(verb).targets != Targets::none) {
      TRY(read_targets(words.empty() ? "" : words[0], step));
      words = words.subspan(1);
    }
    std::set<std::string_view> given;
    for (const std::string_view word : words) {
      TRY(read_param(word, step));
      if (const auto name = word.substr(0, word.find('=')); !given.insert(name).second)
        return fail(Errc::invalid, fmt::format("{} is given twice", name));
    }
    TRY(check_step(step));
    TRY(check_place(step));
    plan_.steps.push_back(std::move(step));
    return {};
  }

  Status read_targets(std::string_view word, PlanStep& step) const {
    const Targets targets = verb_info(step.verb).targets;
    if (targets == Targets::name) {
      step.name = word;
      return word.empty() || word.contains('=') ? expected("the workload's name", word) : Status();
    }
    if (targets == Targets::set && word == "none") return {};
    const auto role = std::ranges::find(kNodeRoleNames, word);
    if (!word.empty() && role != kNodeRoleNames.end() && !is_operation(step.verb)) {
      step.role = static_cast<NodeRole>(role - kNodeRoleNames.begin());
      return {};
    }
    auto names = split_at(word, ",");
    if (targets == Targets::one || names.empty()) names = {word};
    for (const std::string_view name : names) {
      TRY_ASSIGN(const std::size_t node, node_of(name));
      step.nodes |= std::uint64_t{1} << node;
    }
    return {};
  }

  Status read_param(std::string_view word, PlanStep& step) const {
    const VerbInfo& verb = verb_info(step.verb);
    const std::string_view name = word.substr(0, word.find('='));
    const std::string_view value = word.substr(std::min(name.size() + 1, word.size()));
    if (!name.empty() && name == verb.delays) return read_delays(value, step);
    if (name == "name" && step.verb == Verb::transaction) {
      step.name = value;
      return value.empty() ? expected("the name of a workload file's transaction", word) : Status();
    }
    std::vector<Param> allowed = verb.params;
    if (is_fault(step.verb))
      allowed.insert(allowed.end(), kTriggerParams.begin(), kTriggerParams.end());
    std::vector<std::string_view> names;
    for (const Param param : allowed) {
      const ParamInfo& info = param_info(param);
      names.push_back(info.name);
      if (info.name != name) continue;
      if (info.type == ParamType::flag && word != name)
        return expected(fmt::format("'{}' without a value", name), word);
      TRY_ASSIGN(const std::int64_t number, value_of(info, value));
      step.set(param, number);
      return {};
    }
    if (!verb.delays.empty()) names.push_back(verb.delays);
    if (names.empty()) return expected(fmt::format("nothing after '{}'", verb.name), word);
    return expected(fmt::format("a parameter of {} ({})", verb.name, fmt::join(names, ", ")), word);
  }

  [[nodiscard]] Result<std::int64_t> value_of(const ParamInfo& info, std::string_view text) const {
    if (info.type == ParamType::flag) return 1;
    if (info.type == ParamType::node) {
      TRY_ASSIGN(const std::size_t node, node_of(text));
      return static_cast<std::int64_t>(node) + 1;
    }
    if (info.type == ParamType::choice) {
      const auto found = std::ranges::find(info.choices, text);
      if (found != info.choices.end()) return found - info.choices.begin() + 1;
      return expected(fmt::format("one of {} for {}", fmt::join(info.choices, ", "), info.name),
                      text);
    }
    if (info.type == ParamType::bits) {
      if (const auto bits = whole_number<std::uint64_t>(text))
        return static_cast<std::int64_t>(*bits);
      return expected(fmt::format("a non-negative integer for {}", info.name), text);
    }
    if (info.type == ParamType::duration) {
      const auto span = text == "forever" ? kForever : duration_of(text);
      if (span && span->count() >= info.min) return span->count();
      return expected(fmt::format("a duration such as 250ms or 1.5s for {}", info.name), text);
    }
    const auto number = whole_number<std::int64_t>(text);
    if (number && *number >= info.min && *number <= info.max) return *number;
    return expected(fmt::format("an integer from {} to {} for {}", info.min, info.max, info.name),
                    text);
  }

  Status read_delays(std::string_view list, PlanStep& step) const {
    for (const std::string_view item : split_at(list, ",")) {
      const std::size_t plus = std::min(item.find('+'), item.size());
      const auto delay = duration_of(item.substr(std::min(plus + 1, item.size())));
      if (!delay || *delay < Duration::zero())
        return expected("a list of nodes and delays such as n1+20ms,n3+1s", item);
      TRY_ASSIGN(const std::size_t node, node_of(item.substr(0, plus)));
      step.delays.push_back({node, *delay});
    }
    return {};
  }

  Status check_place(const PlanStep& step) {
    std::string unique;
    if (step.verb == Verb::ready || step.verb == Verb::heal || step.verb == Verb::workload)
      unique = std::string(verb_info(step.verb).name) + (step.name.empty() ? "" : " ") + step.name;
    if (step.get(Param::op) != 0) unique = fmt::format("op={}", step.get(Param::op));
    if (!unique.empty() && !lines_.emplace(unique, line_).second)
      return fail(Errc::invalid, fmt::format("line {} has '{}' already; it must be unique",
                                             lines_[unique], check::printable(unique)));
    const bool needs_tables = step.verb >= Verb::workload || step.verb == Verb::calm;
    if (needs_tables && !lines_.contains("ready"))
      return fail(Errc::invalid, "this step needs the tables; put a line such as '0 ready' first");
    if (step.holds_up_plan() && !lines_.contains("ready"))
      return fail(Errc::invalid, "a step that waits or names a role must come after 'ready'");
    if ((!may_follow_heal(step.verb) || step.holds_up_plan()) && lines_.contains("heal"))
      return fail(Errc::invalid, fmt::format("{} must come before 'heal', which is on line {}",
                                             verb_info(step.verb).name, lines_["heal"]));
    return {};
  }

  void complete() {
    std::int64_t last_op = 0;
    for (const PlanStep& step : plan_.steps) last_op = std::max(last_op, step.get(Param::op));
    for (PlanStep& step : plan_.steps)
      if (is_operation(step.verb) && step.get(Param::op) == 0) step.set(Param::op, ++last_op);
    if (lines_.contains("heal")) return;
    const Duration last = plan_.steps.empty() ? Duration() : plan_.steps.back().at;
    plan_.steps.push_back(
        {.at = std::min<Duration>(last + seconds(1), kPlanTimeMax), .verb = Verb::heal});
  }

  Plan plan_;
  std::size_t line_ = 0;
  bool has_header_ = false;
  std::optional<std::size_t> leader_;
  std::set<std::string> keywords_;
  std::map<std::string, std::size_t> lines_;  // Of the steps and numbers that must be unique.
};

}  // namespace

Result<Plan> parse_plan(std::string_view text) {
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff") ||
      text.substr(0, 2).contains('\0'))
    return fail(Errc::invalid, "line 1: the file is encoded as UTF-16; save it as UTF-8");
  return PlanParser().parse(api::without_bom(text));
}

}  // namespace lockstep::sim
