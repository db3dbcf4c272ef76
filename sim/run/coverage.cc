#include "sim/run/coverage.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "sim/world/instruments/tables.h"

namespace lockstep::sim {
namespace {

// A disk has to be full just when a file that it had room for is renamed.
constexpr auto kRareRefusal = static_cast<std::size_t>(Refusal::full_rename);
constexpr auto kRareSigns = std::to_array({
    // Two of five machines have to be damaged at once: seeds 160022001..160023000 have no such run.
    Sign::damaged_beside,
    // Another client has to commit a conflicting write between a reset and the repeat.
    Sign::lost_with_response,
    // A leader has to die whose clock is ahead of the next one's by more than the election takes.
    Sign::lost_to_clock,
});
// Only --workload and --age check these.
constexpr auto kRulesOfOtherModes =
    std::to_array<Rule>({"SQL invariant violated", "data deleted before its retention ended",
                         "data kept beyond its retention", "unbounded growth"});
constexpr std::uint64_t kSeedsForRare = 10'000;

template <class Numbers>
void add_each(Numbers& sum, const Numbers& other) {
  for (std::size_t i = 0; i < sum.size(); ++i) sum[i] += other[i];
}

// Columns of "NUMBER name", top to bottom and then to the right.
class Columns {
 public:
  void add(std::uint64_t number, std::string_view name) {
    cells_.push_back(fmt::format("{:>11} {:<42}", number, name));
  }
  [[nodiscard]] std::string text() const {
    const std::size_t rows = (cells_.size() + kColumns - 1) / kColumns;
    std::string text;
    for (std::size_t row = 0; row < rows; ++row) {
      std::string line;
      for (std::size_t at = row; at < cells_.size(); at += rows) line += cells_[at];
      line.resize(line.find_last_not_of(' ') + 1);
      text += line + "\n";
    }
    return text;
  }

 private:
  static constexpr std::size_t kColumns = 2;
  std::vector<std::string> cells_;
};

}  // namespace

void Coverage::add(const Coverage& other) {
  for (std::size_t i = 0; i < kFaults; ++i) {
    faults[i].drawn += other.faults[i].drawn;
    faults[i].struck += other.faults[i].struck;
    faults[i].felt += other.faults[i].felt;
  }
  add_each(signs, other.signs);
  add_each(refusals, other.refusals);
  add_each(judged, other.judged);
  add_each(workloads, other.workloads);
  add_each(allowances, other.allowances);
  for (std::size_t i = 0; i < errors.size(); ++i) {
    errors[i].judged += other.errors[i].judged;
    errors[i].objections += other.errors[i].objections;
    errors[i].seeds += other.errors[i].seeds;
  }
  add_each(instruments.tunables, other.instruments.tunables);
  add_each(instruments.defences, other.instruments.defences);
}

std::string Coverage::describe() const {
  std::string text = fmt::format("{:>11}{:>11}{:>11} fault\n", "seeds", "injected", "effective");
  for (std::size_t i = 0; i < kFaults; ++i) {
    text += fmt::format("{:>11}{:>11}{:>11} {}\n", faults[i].drawn, faults[i].struck,
                        faults[i].felt, fault_name(static_cast<Fault>(i)));
  }
  Columns rare;
  for (std::size_t i = 0; i < kSigns; ++i) rare.add(signs[i], kSignNames[i]);
  for (std::size_t i = 0; i < kRefusals; ++i) rare.add(refusals[i], kRefusalNames[i]);
  Columns rules;
  for (std::size_t i = 0; i < kRuleCount; ++i) rules.add(judged[i], kInvariants[i].rule);
  Columns tunables;
  for (std::size_t i = 0; i < instruments.tunables.size(); ++i)
    tunables.add(instruments.tunables[i], tunable_rows()[i].name);
  Columns defences;
  for (std::size_t i = 0; i < instruments.defences.size(); ++i)
    defences.add(instruments.defences[i], defence_rows()[i].name);
  Columns clients;
  for (std::size_t i = 0; const std::string_view name : workload_names())
    clients.add(workloads[i++], name);
  return text + "workloads (seeds that ran them):\n" + clients.text() +
         "coverage probes (times reached):\n" + rare.text() +
         "tunables (seeds that used a varied value):\n" + tunables.text() +
         "defensive branches (seeds that took them):\n" + defences.text() + describe_excuses(true) +
         "invariants (times checked, not times violated):\n" + rules.text();
}

std::string Coverage::describe_excuses(bool is_complete) const {
  std::string text = fmt::format("{:>11}{:>11}{:>11} kind of error, in the ledger of causes\n",
                                 "judged", "objections", "seeds");
  for (std::size_t i = 0; i < errors.size(); ++i)
    if (is_complete || errors[i].judged > 0)
      text += fmt::format("{:>11}{:>11}{:>11} {}\n", errors[i].judged, errors[i].objections,
                          errors[i].seeds, error_names()[i]);
  // The names are too long for two columns.
  text += "allowances and exclusions (times used):\n";
  for (std::size_t i = 0; i < allowances.size(); ++i)
    if (is_complete || allowances[i] > 0)
      text += fmt::format("{:>11} {}\n", allowances[i], exclusion_names()[i]);
  return text;
}

std::vector<std::string> Coverage::missing(std::uint64_t seeds) const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < kFaults; ++i)
    if (faults[i].felt == 0) names.push_back(fault_name(static_cast<Fault>(i)));
  for (std::size_t i = 0; i < kSigns; ++i)
    if (signs[i] == 0 &&
        (seeds >= kSeedsForRare || std::ranges::count(kRareSigns, static_cast<Sign>(i)) == 0))
      names.push_back(kSignNames[i]);
  for (std::size_t i = 0; i < kRefusals; ++i)
    if (refusals[i] == 0 && (i != kRareRefusal || seeds >= kSeedsForRare))
      names.push_back(kRefusalNames[i]);
  for (std::size_t i = 0; i < kRuleCount; ++i)
    if (judged[i] == 0 && std::ranges::count(kRulesOfOtherModes, i, &Rule::number) == 0)
      names.push_back("invariant: " + std::string(kInvariants[i].rule));
  for (std::size_t i = 0; i < instruments.defences.size(); ++i)
    if (instruments.defences[i] == 0)
      names.push_back("defensive branch: " + std::string(defence_rows()[i].name));
  return names;
}

std::vector<std::string> Coverage::rare_defences(std::uint64_t seeds) const {
  std::vector<std::string> names;
  for (std::size_t i = 0; i < instruments.defences.size(); ++i)
    if (const std::uint64_t count = instruments.defences[i]; count * 100 < seeds)
      names.push_back(
          fmt::format("{} ({}): {}", defence_rows()[i].name, count, defence_rows()[i].story));
  return names;
}

void encode(const Coverage& coverage, Encoder& out) {
  for (const FaultCount& fault : coverage.faults) {
    out.u64(fault.drawn);
    out.u64(fault.struck);
    out.u64(fault.felt);
  }
  for (const std::uint64_t count : coverage.signs) out.u64(count);
  for (const std::uint64_t count : coverage.refusals) out.u64(count);
  for (const std::uint64_t count : coverage.judged) out.u64(count);
  for (const std::uint64_t count : coverage.workloads) out.u64(count);
  for (const std::uint64_t count : coverage.instruments.tunables) out.u64(count);
  for (const std::uint64_t count : coverage.instruments.defences) out.u64(count);
  for (const std::uint64_t count : coverage.allowances) out.u64(count);
  for (const ErrorCount& error : coverage.errors) {
    out.u64(error.judged);
    out.u64(error.objections);
    out.u64(error.seeds);
  }
}

Coverage decode_coverage(Decoder& in) {
  Coverage coverage;
  for (FaultCount& fault : coverage.faults) {
    fault.drawn = in.u64();
    fault.struck = in.u64();
    fault.felt = in.u64();
  }
  for (std::uint64_t& count : coverage.signs) count = in.u64();
  for (std::uint64_t& count : coverage.refusals) count = in.u64();
  for (std::uint64_t& count : coverage.judged) count = in.u64();
  for (std::uint64_t& count : coverage.workloads) count = in.u64();
  for (std::uint64_t& count : coverage.instruments.tunables) count = in.u64();
  for (std::uint64_t& count : coverage.instruments.defences) count = in.u64();
  for (std::uint64_t& count : coverage.allowances) count = in.u64();
  for (ErrorCount& error : coverage.errors) {
    error.judged = in.u64();
    error.objections = in.u64();
    error.seeds = in.u64();
  }
  return coverage;
}

}  // namespace lockstep::sim
