// Which claims the leader may accept (docs/reference/claims.md#how-the-leader-decides).
#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "sim/features/claims/round.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::claims {
namespace {

std::string objection_to_claim(const Round& round, const Round::AcceptedClaim& claim,
                               const Ledger& ledger) {
  if (!round.has_node_fault) return "no node has failed";
  const auto& ending = ledger[claim.transaction].ending;
  if (ending && claim.issued < ending->time && ending->time < claim.sent &&
      claim.term == ending->term)
    return fmt::format("the same leader had ended it by {} s", seconds_text(ending->time));
  const auto between = std::ranges::find_if(ledger, [&](const Transaction& other) {
    return other.end == Transaction::End::committed && other.adds_rows() &&
           claim.issued < other.began.time && other.ended.time < claim.sent;
  });
  if (between == ledger.end()) return "";
  return fmt::format("transaction {} has begun and committed since its ticket was issued",
                     between->number);
}

}  // namespace

std::optional<Term> leading_term(const World& world) {
  const std::optional<std::size_t> leader = world.leader();
  return leader ? std::optional(world.machine(*leader).node().core().term()) : std::nullopt;
}

void judge_claims(World& world, const Round& round, const Ledger& ledger) {
  Violations& violations = world.violations();
  for (const Round::AcceptedClaim& claim : round.claims) {
    violations.judged("claim wrongly accepted");
    if (const std::string objection = objection_to_claim(round, claim, ledger); !objection.empty())
      violations.report(
          claim.sent, "claim wrongly accepted",
          fmt::format("in the scene '{}', a claim of transaction {} was accepted, although {}",
                      round.scene.name, claim.transaction, objection));
  }
  const Commits commits = commits_in_log(world);
  for (const Transaction& each : ledger | std::views::drop(round.first_transaction)) {
    if (!each.ending) continue;
    // Only its node tells a client why its transaction has ended. Without that, the client repeats
    // it.
    if (each.has_met_node_fault &&
        excluded("repeats of an ended transaction whose node has failed"))
      continue;
    violations.judged("ended transaction revived");
    if (commits.contains(each.number) || each.end == Transaction::End::committed)
      violations.report(each.ended.time, "ended transaction revived",
                        fmt::format("the server had ended transaction {} by {} s, but it has "
                                    "committed\nIts statements: {}",
                                    each.number, seconds_text(each.ending->time), each.text()));
  }
}

}  // namespace lockstep::sim::claims
