#include "sim/features/fixed_time/script.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::fixed_time {
namespace {

constexpr char kNowMs[] = "CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)";
constexpr std::array kBegins = {"BEGIN", "BEGIN IMMEDIATE", "BEGIN EXCLUSIVE"};
// By Step::Kind. The arguments are the numbers of the script and of the step, and the time.
constexpr std::array kStepTexts = {"INSERT INTO ft_rows VALUES({0}, {1}, {2})",
                                   "INSERT INTO ft_rows(script, step) VALUES({0}, {1})",
                                   "INSERT INTO ft_view VALUES({0}, {1})", "SELECT {2}",
                                   "DELETE FROM ft_rows WHERE script < 0"};

}  // namespace

bool Script::has_one_time(std::size_t count) const {
  const auto is_query = [](const Step& step) { return step.kind == Step::Kind::query; };
  const bool begins_on_snapshot = begin == Begin::deferred && !has_temp_table && is_query(steps[0]);
  return wants_fixed_time &&
         (!begins_on_snapshot || std::ranges::all_of(std::span(steps).first(count), is_query));
}

std::vector<std::string> Script::statements() const {
  std::vector<std::string> all = {kBegins.at(std::to_underlying(begin))};
  for (std::size_t i = 0; i < steps.size(); ++i)
    all.push_back(fmt::format(fmt::runtime(kStepTexts.at(std::to_underlying(steps[i].kind))),
                              number, i, kNowMs));
  all.emplace_back("COMMIT");
  for (std::string& sql : all) sql += fmt::format(" {}{} */", kScriptTag, number);
  return all;
}

std::vector<std::string> script_schema() {
  return {fmt::format("CREATE TABLE IF NOT EXISTS ft_rows(script, step, at DEFAULT ({}), "
                      "PRIMARY KEY(script, step)) WITHOUT ROWID",
                      kNowMs),
          "CREATE VIEW IF NOT EXISTS ft_view AS SELECT script, step FROM ft_rows",
          fmt::format("CREATE TRIGGER IF NOT EXISTS ft_trigger INSTEAD OF INSERT ON ft_view BEGIN "
                      "INSERT INTO ft_rows VALUES(new.script, new.step, {}); END",
                      kNowMs)};
}

Script draw_script(Rng& rng, std::size_t number) {
  using enum Script::Begin;
  using enum Script::Step::Kind;
  Script script{.number = number};
  script.wants_fixed_time = rng.chance(4, 5);
  script.has_temp_table = rng.chance(1, 10);
  script.begin = one_of(rng, {deferred, deferred, immediate, exclusive, exclusive, exclusive});
  // A transaction that has returned its time cannot be repeated with a later one.
  const std::uint64_t queries_per_4 = one_of(rng, {0U, 0U, 1U, script.begin == deferred ? 4U : 0U});
  for (std::uint64_t left = rng.between(2, 6); left > 0; --left)
    script.steps.push_back({rng.chance(queries_per_4, 4) ? query
                                                         : one_of(rng, {expression, column_default,
                                                                        trigger, without_clock})});
  return script;
}

}  // namespace lockstep::sim::fixed_time
