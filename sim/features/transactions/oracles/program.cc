#include "sim/features/transactions/oracles/program.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <variant>

#include "base/check.h"

namespace lockstep::sim::hrana {
namespace {

constexpr std::int64_t kFirstProgramTag = 8'000'000'000;
constexpr std::int64_t kTagsPerRun = 10;
constexpr std::int64_t kProgramTagsMax = 1'000'000;
constexpr char kDigits[] = "0123456789";

std::optional<std::size_t> run_with_tag(std::int64_t number) {
  if (number < kFirstProgramTag || number >= kFirstProgramTag + kProgramTagsMax)
    return std::nullopt;
  return static_cast<std::size_t>((number - kFirstProgramTag) / kTagsPerRun);
}

bool is_query(std::string_view sql) {
  return sql.starts_with("SELECT");
}

}  // namespace

bool Program::fits_one_request() const {
  return lookup.empty() && !needs_foreign_keys &&
         std::ranges::none_of(steps, [](const ProgramStep& step) {
           return is_query(step.sql) || step.sql.contains(":key") ||
                  step.when != ProgramStep::When::always;
         });
}

std::optional<std::size_t> run_of(const Statement& statement) {
  const std::string& sql = statement.sql;
  if (!sql.contains(" pr_")) return std::nullopt;
  for (const Argument& each : statement.arguments) {
    const auto* const number = std::get_if<std::int64_t>(&each.value);
    if (const auto run = run_with_tag(number != nullptr ? *number : 0)) return run;
  }
  for (std::size_t at = sql.find_first_of(kDigits); at != std::string::npos;
       at = sql.find_first_of(kDigits, sql.find_first_not_of(kDigits, at)))
    if (const auto run = run_with_tag(std::strtoll(&sql[at], nullptr, 10))) return run;
  return std::nullopt;
}

std::int64_t value_of(const Outcome& outcome) {
  if (outcome.rows.empty() || outcome.rows.front().empty()) return 0;
  return std::strtoll(outcome.rows.front().back().c_str(), nullptr, 10) % 1'000'000'000;
}

std::int64_t ProgramCursor::tag() const {
  CHECK(std::ssize(program_->steps) < kTagsPerRun);
  return kFirstProgramTag + static_cast<std::int64_t>(inputs_.run) * kTagsPerRun +
         static_cast<std::int64_t>(position_);
}

Statement ProgramCursor::bind(std::string_view sql) const {
  const std::map<std::string_view, std::int64_t> values = {{":op", tag()},
                                                           {":row", inputs_.row},
                                                           {":topic", inputs_.topic},
                                                           {":key", key_.value_or(0)},
                                                           {":val", inputs_.value}};
  Statement statement{.role = is_query(sql) ? Role::read : Role::write};
  for (std::size_t at = sql.find(':'); at != std::string_view::npos; at = sql.find(':')) {
    const std::size_t end = std::min(sql.find_first_of(" ,)", at), sql.size());
    const std::int64_t value = values.at(sql.substr(at, end - at));
    statement.sql.append(sql.substr(0, at)).append(inputs_.is_inline ? std::to_string(value) : "?");
    if (!inputs_.is_inline) statement.arguments.push_back({"", value});
    sql.remove_prefix(end);
  }
  statement.sql.append(sql);
  return statement;
}

void ProgramCursor::advance(const Outcome& outcome) {
  using enum ProgramStep::When;
  const ProgramStep& step = program_->steps[position_++];
  if (is_query(step.sql))
    inputs_.value = value_of(outcome);
  else if (step.when == always)
    has_changed_ = outcome.affected != "0";
  if (!key_ && step.sql.starts_with("INSERT"))
    key_ = std::strtoll(outcome.rowid.c_str(), nullptr, 10);
  while (!is_done() && program_->steps[position_].when == (has_changed_ ? unchanged : changed))
    ++position_;
}

}  // namespace lockstep::sim::hrana
