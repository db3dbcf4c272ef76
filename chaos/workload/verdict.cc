#include "chaos/workload/verdict.h"

#include <set>
#include <utility>

#include "sim/check/levels/levels.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"

namespace lockstep::chaos {
namespace {

using check::Kind;
using check::Outcome;

int rank(Cause cause) {
  if (is_bug(cause)) return 3;
  if (cause == Cause::infrastructure) return 2;
  return cause == Cause::inconclusive ? 1 : 0;
}

Verdict judge_linear(const check::History& history) {
  check::Limits limits;
  limits.steps_max = 200'000'000;
  limits.configurations_max = 4'000'000;
  const check::History part = check::exact_part(history, true);
  const auto result = check::check_linear(part, check::Model::cas_register, std::nullopt, limits);
  if (!result)
    return {Cause::inconclusive, "the history could not be checked: " + result.error().text};
  if (result->verdict == check::Verdict::unknown)
    return {Cause::inconclusive, "the linearizability check did not finish: " + result->reason};
  if (result->verdict == check::Verdict::valid) return {};
  Verdict verdict{Cause::not_linearizable, "not linearizable\n"};
  if (!result->failure) return verdict;
  verdict.words += result->failure->words;
  for (const std::uint32_t each : result->failure->core)
    verdict.suspects.push_back({part.operations[each].client, part.operations[each].called});
  return verdict;
}

Verdict judge_levels(const check::History& history, Staleness* staleness) {
  if (history.log.empty())
    return {Cause::inconclusive,
            "read levels could not be checked: the order of writes is unknown"};
  const auto result = check::check_levels(history, std::nullopt);
  if (!result)
    return {Cause::inconclusive, "read levels could not be checked: " + result.error().text};
  for (std::size_t i = 0; staleness != nullptr && i < staleness->reads.size(); ++i) {
    staleness->reads[i] += result->counts[i].reads;
    staleness->stale[i] += result->counts[i].stale;
  }
  if (result->violations.empty()) return {};
  const check::Violation& first = result->violations.front();
  const bool of_a_write = first.fault >= check::Fault::lost;
  return {
      of_a_write ? Cause::write_lost_or_doubled : Cause::level_broken,
      std::string(of_a_write ? "write " : "read level violated: ") +
          check::fault_name(first.fault) + "\n" + first.words,
      {{history.operations[first.operation].client, history.operations[first.operation].called}}};
}

}  // namespace

const char* in_a_word(Cause cause) {
  if (is_bug(cause)) return "BUG";
  if (cause == Cause::infrastructure) return "INFRA";
  return cause == Cause::inconclusive ? "INCONCLUSIVE" : "ok";
}

void add(Verdict& verdict, Verdict other) {
  if (rank(other.cause) > rank(verdict.cause)) verdict = std::move(other);
}

void settle(check::History& history, std::int64_t end) {
  std::set<std::pair<std::string, check::Value>> happened;
  for (const check::LoggedWrite& write : history.log) happened.emplace(write.key, write.value);
  for (check::Operation& operation : history.operations) {
    const bool writes = operation.kind == Kind::write || operation.kind == Kind::cas;
    if (!writes || operation.outcome != Outcome::info) continue;
    const bool did = happened.contains({operation.key, operation.value});
    operation.outcome = did ? Outcome::ok : Outcome::fail;
    operation.matched = did;
    operation.returned = end;
  }
}

Verdict judge(const check::History& history, Staleness* staleness) {
  Verdict verdict = judge_linear(history);
  add(verdict, judge_levels(history, staleness));
  return verdict;
}

Verdict judge(const check::ListHistory& lists) {
  const check::IsolationResult result = check::check_isolation(lists);
  const auto strict = check::Isolation::strict_serializable;
  if (result.at(strict).verdict == check::Verdict::invalid)
    return {Cause::not_serializable,
            "not strictly serializable\n" + check::describe(result, strict)};
  if (result.reason.empty()) return {};
  return {Cause::inconclusive, "transactions could not be checked: " + result.reason};
}

Verdict ask_foreign(check::Foreign foreign, const check::History& history,
                    const check::ListHistory& lists) {
  constexpr unsigned kSeconds = 120;
  const auto verdict_of = [](const check::Opinion& opinion, Cause broken) -> Verdict {
    if (opinion.exit == 0) return {};
    if (opinion.exit == 1)
      return {broken, "the external checker found the history invalid\n" + opinion.words};
    return {opinion.exit == 2 ? Cause::inconclusive : Cause::infrastructure,
            "the external checker gave no verdict\n" + opinion.words};
  };
  Verdict verdict =
      verdict_of(check::ask(foreign, check::Model::cas_register, std::nullopt, {history}, kSeconds),
                 Cause::not_linearizable);
  add(verdict, verdict_of(check::ask(foreign, {lists}, kSeconds), Cause::not_serializable));
  return verdict;
}

}  // namespace lockstep::chaos
