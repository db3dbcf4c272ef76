#include "sim/features/causes/error_judge.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/duration.h"
#include "sim/features/causes/lasting_causes.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Rule kLedgerRule{"error without a cause"};
constexpr std::size_t kCausesShownMax = 6;

}  // namespace

ErrorJudge::ErrorJudge(World& world)
    : world_(world),
      lasting_(world.part<LastingCauses>()),
      rows_(error_table().begin(), error_table().end()),
      counts_(world.part<ErrorFindings>().counts) {
  // A scripted test causes errors in ways that the ledger does not see.
  if (!world.swarm().asks_for_grounds) only_count();
}

void ErrorJudge::only_count() {
  for (ErrorRow& each : rows_) each.role = ErrorRow::Role::counts;
}

bool ErrorJudge::judge(const SeenError& error) {
  lasting_.look();
  const ErrorRow& rule = row(error.kind);
  ErrorCount& count = counts_.at(static_cast<std::size_t>(error.kind));
  ++count.judged;
  world_.violations().judged(kLedgerRule);
  NodeSet path = error.nodes;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (lasting_.has_led_since(i, error.since - rule.aftermath)) path.set(i);
  if (has_cause(rule, error, path)) return true;
  ++count.objections;
  count.seeds = 1;
  if (world_.trace().enabled())
    world_.trace().emit(EventKind::client, "objection", Trace::kCluster,
                        {{"text", objection(rule, error, path)}});
  if (rule.role == ErrorRow::Role::decides)
    world_.violations().report(world_.now(), kLedgerRule, objection(rule, error, path));
  return false;
}

bool ErrorJudge::has_cause(const ErrorRow& row, const SeenError& error, NodeSet path) const {
  for (std::size_t i = 0; i < kCauseKinds; ++i)
    if (const auto cause = static_cast<CauseKind>(i);
        row.causes.has(cause) && error.own_causes.has(cause))
      return true;
  NodeSet disturbed_voters;
  const std::size_t voters = world_.swarm().nodes;
  for (const CauseLedger::Entry& entry : world_.trace().causes().entries()) {
    if (!row.causes.has(entry.cause) || entry.until < error.since - row.aftermath) continue;
    if (row.reach == ErrorRow::Reach::anywhere) return true;
    // A link is on the path only if both of its ends are. Otherwise it disturbs the other end.
    bool is_on_path = true;
    for (const std::size_t node : {entry.place.node, entry.place.peer}) {
      if (node == CausePlace::kNone || path.test(node)) continue;
      is_on_path = false;
      if (node < voters) disturbed_voters.set(node);
    }
    if (is_on_path) return true;
  }
  return row.reach == ErrorRow::Reach::path_or_quorum && 2 * disturbed_voters.count() >= voters;
}

std::string ErrorJudge::objection(const ErrorRow& row, const SeenError& error, NodeSet path) const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (path.test(i)) names.push_back(world_.machine(i).name());
  std::vector<CauseLedger::Entry> considered;
  std::ranges::copy_if(world_.trace().causes().entries(), std::back_inserter(considered),
                       [&row](const auto& entry) { return row.causes.has(entry.cause); });
  return fmt::format(
      "'{}' has no cause {} since {} s, which is {} before its request or transaction began: "
      "{:.200}. Too early or elsewhere: {}",
      row.name,
      row.reach == ErrorRow::Reach::anywhere ? "on any node"
                                             : fmt::format("on {}", fmt::join(names, ",")),
      seconds_text(std::max(TimePoint{}, error.since - row.aftermath)),
      to_string(std::min(row.aftermath, error.since - TimePoint{})), error.text,
      describe(std::move(considered)));
}

std::string ErrorJudge::latest_causes(TimePoint time) const {
  std::vector<CauseLedger::Entry> entries;
  std::ranges::copy_if(world_.trace().causes().entries(), std::back_inserter(entries),
                       [time](const auto& entry) { return entry.from <= time; });
  return describe(std::move(entries));
}

std::string ErrorJudge::describe(std::vector<CauseLedger::Entry> entries) const {
  if (entries.empty()) return "none";
  std::ranges::sort(entries, std::greater<>(), [](const CauseLedger::Entry& entry) {
    return std::tuple(entry.until, entry.cause, entry.place.node, entry.place.peer);
  });
  entries.erase(entries.begin() + std::min<std::ptrdiff_t>(std::ssize(entries), kCausesShownMax),
                entries.end());
  std::vector<std::string> parts;
  for (const auto& [cause, place, from, until] : entries) {
    std::string text(cause_name(cause));
    if (place.node != CausePlace::kNone) text += " " + world_.trace().node_name(place.node);
    if (place.peer != CausePlace::kNone) text += ">" + world_.trace().node_name(place.peer);
    text += fmt::format(" {} {}", from == until ? "at" : "from", seconds_text(from));
    if (from != until && until != kNever) text += " to " + seconds_text(until);
    parts.push_back(std::move(text));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

bool is_about_causes(std::string_view invariant) {
  // The ledger's own objection already lists the causes that could have explained its error.
  return invariant != "error without a cause" &&
         (invariant.ends_with("without a cause") || invariant.ends_with("needlessly"));
}

}  // namespace lockstep::sim
