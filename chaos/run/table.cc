// run_table(): what each read level shows under each kind of fault.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "chaos/nemesis/nemesis.h"
#include "chaos/run/run.h"
#include "chaos/util/text.h"

namespace lockstep::chaos {
namespace {

namespace fs = std::filesystem;

struct Row {
  FaultCount faults;
  Staleness staleness;
  Duration recovery{};  // the longest
  Verdict worst;
};

void count(Row& row, const Summary& summary) {
  for (const auto& [name, each] : summary.faults) {
    row.faults.asked += each.asked;
    row.faults.effective += each.effective;
  }
  for (std::size_t i = 0; i < row.staleness.reads.size(); ++i) {
    row.staleness.reads[i] += summary.staleness.reads[i];
    row.staleness.stale[i] += summary.staleness.stale[i];
  }
  row.recovery = std::max(row.recovery, summary.recovery);
  add(row.worst, summary.verdict);
}

void print(const std::string& name, const Row& row) {
  fmt::print("| `{}` | {} of {} |", name, row.faults.effective, row.faults.asked);
  for (std::size_t i = 0; i < row.staleness.reads.size(); ++i)
    fmt::print(" {} of {} |", row.staleness.stale[i], row.staleness.reads[i]);
  fmt::print(" {} ms | {} |\n", row.recovery / milliseconds(1), in_a_word(row.worst.cause));
  std::fflush(stdout);
}

}  // namespace

int run_table(const SwarmOptions& options, std::uint64_t tries) {
  fmt::print(
      "| fault | effective | `none` | `weak` | `linearizable` | `strong` | recovery | verdict |\n");
  fmt::print("|---|---|---|---|---|---|---|---|\n");
  Verdict worst;
  std::uint64_t seed = options.seed;
  for (const Nemesis::Kind& kind : Nemesis::kinds()) {
    if (!options.faults.empty() && std::ranges::count(options.faults, kind.name) == 0) continue;
    const std::string name(kind.name);
    SwarmOptions chosen = options;
    chosen.faults = {name};
    Row row;
    for (std::uint64_t i = 0; i < tries; ++i, ++seed) {
      const std::string folder =
          fs::absolute(options.folder).string() + "/" + name + "-" + std::to_string(seed);
      const Summary summary = run_apart(chosen, seed, folder);
      count(row, summary);
      if (summary.verdict.cause == Cause::none) {
        std::error_code ignored;
        fs::remove_all(folder, ignored);
      } else {
        fmt::print(stderr, "{}: {}\n{}  files: {}\n", name, in_a_word(summary.verdict.cause),
                   indented(summary.verdict.words), printable(folder));
      }
    }
    print(name, row);
    add(worst, row.worst);
  }
  return static_cast<int>(worst.cause);
}

}  // namespace lockstep::chaos
