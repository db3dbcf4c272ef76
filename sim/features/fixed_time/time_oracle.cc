#include "sim/features/fixed_time/time_oracle.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "wire/command.h"

namespace lockstep::sim::fixed_time {
namespace {

class TimeOracle {
 public:
  TimeOracle(World& world, const Scripts& scripts) : world_(world), scripts_(scripts) {}

  void judge() {
    if (!read_rows()) return;
    LogIndex index;
    for (const auto& entry : world_.raft_oracle().committed()) {
      index = index.next();
      for (const ExecutedWrite& write : world_.write_oracle().writes(index, entry.term))
        if (const std::size_t at = write.command.find(kScriptTag); at != std::string::npos)
          judge_commit(scripts_.at(std::stoul(write.command.substr(at + kScriptTag.size(), 10))),
                       write, entry.term);
    }
    for (const Script& script : scripts_) judge_script(script);
  }

 private:
  using StoredTimes = std::map<std::size_t, std::int64_t>;  // By step.

  static std::string name_of(const Script& script) {
    return fmt::format("script {}, begun at {} s", script.number, seconds_text(script.began));
  }

  void expect(Rule rule, const Script& script, bool holds, const std::string& otherwise) {
    world_.violations().judged(rule);
    if (!holds)
      world_.violations().report(script.ended, rule,
                                 fmt::format("{}: {}\nIts statements: {}", name_of(script),
                                             otherwise, script.statements()));
  }

  bool read_rows() {
    const auto response = world_.ask(
        world_.leader().value(),
        http_request("POST", "/db/query?level=linearizable", R"(["SELECT * FROM ft_rows"])"));
    const Answer answer = read_answer(response ? Exchange{Fate::answered, *response} : Exchange{});
    if (answer.results.empty()) {
      world_.violations().report(world_.now(), "healthy request failed",
                                 "the rows of the scripts cannot be read: " + answer.error);
      return false;
    }
    for (const auto& row : answer.results[0].rows) {
      const auto number = [&](std::size_t i) {
        return static_cast<std::size_t>(to_integer(row[i]).value());
      };
      stored_[number(0)][number(1)] = to_integer(row[2]).value();
    }
    return true;
  }

  // Commits come in the order of the log.
  void judge_commit(const Script& script, const ExecutedWrite& write, Term term) {
    const TimePoint end = script.end == Script::End::unknown ? world_.now() : script.ended;
    const auto judge_clock = [&](const char* what, WallTime time, TimePoint from) {
      world_.write_oracle().judge_time(fmt::format("{} of {}", what, name_of(script)), time, from,
                                       end);
    };
    // The time of the last statement dates the commit's change events.
    judge_clock("the COMMIT", wire::decode_command(write.statements.back().command).value().stamp,
                script.commit_called);
    const StoredTimes& stored = stored_[script.number];
    for (const auto& [step, time] : stored)
      judge_clock("a row", WallTime{time},
                  script.wants_fixed_time ? script.began : script.steps.at(step).called.value());
    // A transaction that began under another leader may have the time of that one's clock.
    if (script.term != term) return;
    std::int64_t& latest = latest_[term];
    const std::int64_t before = latest;
    for (const auto& [step, time] : stored) {
      if (script.wants_fixed_time)
        expect("time contradicts commit order", script, time >= before,
               fmt::format("its step {} has stored a time {} ms before that of an earlier commit",
                           step, before - time));
      latest = std::max(latest, time);
    }
  }

  void judge_script(const Script& script) {
    const StoredTimes& stored = stored_[script.number];
    const auto rows = std::ranges::count_if(script.steps, &Script::Step::stores_row);
    const bool fits = stored.empty() ? script.end != Script::End::committed || rows == 0
                                     : script.end != Script::End::no_effect &&
                                           std::cmp_equal(stored.size(), rows);
    expect("transaction outcome contradicts response", script, fits,
           fmt::format("{} of its {} rows are stored", stored.size(), rows));
    std::set<std::int64_t> times;
    for (std::size_t i = 0; i < script.steps.size() && script.has_one_time(i + 1); ++i) {
      if (const auto seen = script.steps[i].seen) times.insert(*seen);
      if (stored.contains(i)) times.insert(stored.at(i));
    }
    if (!times.empty())
      expect("time advanced in a transaction", script, times.size() == 1,
             fmt::format("it has seen or stored the times {}", times));
  }

  World& world_;
  const Scripts& scripts_;
  std::map<std::size_t, StoredTimes> stored_;  // By script.
  std::map<Term, std::int64_t> latest_;        // Of the scripts that began and committed in a term.
};

}  // namespace

void judge_times(World& world, const Scripts& scripts) {
  TimeOracle(world, scripts).judge();
}

}  // namespace lockstep::sim::fixed_time
