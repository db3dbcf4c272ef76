#include "sim/cli/report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/codec.h"

namespace lockstep::sim {
namespace {

// A sweep this long without any stale read at a level that allows it has lost its teeth.
constexpr std::uint64_t kTeethSeeds = 200;

std::string counts_text(const std::array<Record::Count, kActs>& counts) {
  std::string text = "operations (ok/failed/unknown):";
  for (std::size_t i = 0; i < kActs; ++i) {
    text += fmt::format(" {} {}/{}/{}", act_name(static_cast<Act>(i)), counts[i].ok,
                        counts[i].failed, counts[i].unknown);
    if (i + 1 < kActs) text += ",";
  }
  return text + "\n";
}

std::string stale_text(const Staleness& staleness) {
  return fmt::format("stale reads by level: none {}, weak {}, linearizable {}, strong {}\n",
                     staleness.stale[0], staleness.stale[1], staleness.stale[2],
                     staleness.stale[3]);
}

std::string totals_text(const auto& report) {
  return fmt::format("{}, {}, {}, {}", counted(report.events, "event"),
                     counted(report.strikes, "fault"), counted(report.leaders, "leader"),
                     counted(report.entries, "entry", "entries"));
}

// Coverage::missing() excuses the rarest conditions in a sweep of few `seeds`.
std::vector<std::string> zero_counts(const SweepReport& report, std::uint64_t seeds) {
  if (!report.tries_all) return {};
  auto names = report.coverage.missing(seeds);
  for (std::size_t i = 0; i < kActs; ++i)
    if (report.counts[i].ok == 0 && !is_generator_alias(static_cast<Act>(i)))
      names.emplace_back(act_name(static_cast<Act>(i)));
  return names;
}

}  // namespace

Warnings common_warnings(const Warnings& some, const Warnings& others) {
  const auto is_shorter = [](const std::string& a, const std::string& b) {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  };
  Warnings common;
  for (const auto& [position, text] : some)
    if (const auto other = others.find(position); other != others.end())
      common[position] = std::max(text, other->second, is_shorter);
  return common;
}

std::string counted(std::uint64_t count, std::string_view noun, std::string_view plural) {
  if (count != 1 && !plural.empty()) return fmt::format("{} {}", count, plural);
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

void print_warnings(std::string_view heading, const Warnings& warnings) {
  if (warnings.empty()) return;
  std::fflush(stdout);
  fmt::print(stderr, "lockstep-sim: warning: {}:\n", heading);
  for (const auto& [position, text] : warnings) fmt::print(stderr, "  {}\n", text);
}

std::string encode(const SeedReport& report) {
  Encoder out;
  out.u64(report.seed);
  out.u64(report.hash);
  out.u64(report.events);
  out.u64(report.strikes);
  out.u64(report.leaders);
  out.u64(report.entries);
  encode(report.coverage, out);
  out.i64(report.virtual_time.count());
  out.string(report.swarm);
  for (const Record::Count& count : report.counts) {
    out.u64(count.ok);
    out.u64(count.failed);
    out.u64(count.unknown);
  }
  for (const std::uint64_t reads : report.staleness.reads) out.u64(reads);
  for (const std::uint64_t stale : report.staleness.stale) out.u64(stale);
  out.boolean(report.violation.has_value());
  const Violation violation = report.violation.value_or(Violation{});
  out.string(violation.rule);
  out.string(violation.text);
  out.i64(violation.when.time_since_epoch().count());
  out.string(violation.place);
  out.string(report.causes);
  out.boolean(report.interrupted);
  out.string(report.diagnosis);
  out.string(report.error);
  out.boolean(report.is_replay);
  out.string(report.recording);
  out.u64(report.checkpoints.size());
  for (const std::uint16_t checkpoint : report.checkpoints) out.u64(checkpoint);
  out.u64(report.warnings.size());
  for (const auto& [position, text] : report.warnings) {
    out.u64(position);
    out.string(text);
  }
  out.i64(report.cpu_time.count());
  return out.take();
}

Result<SeedReport> decode_report(std::string_view bytes) {
  Decoder in(bytes);
  SeedReport report;
  report.seed = in.u64();
  report.hash = in.u64();
  report.events = in.u64();
  report.strikes = in.u64();
  report.leaders = in.u64();
  report.entries = in.u64();
  report.coverage = decode_coverage(in);
  report.virtual_time = Duration(in.i64());
  report.swarm = in.string();
  for (Record::Count& count : report.counts) {
    count.ok = in.u64();
    count.failed = in.u64();
    count.unknown = in.u64();
  }
  for (std::uint64_t& reads : report.staleness.reads) reads = in.u64();
  for (std::uint64_t& stale : report.staleness.stale) stale = in.u64();
  const bool violated = in.boolean();
  Violation violation;
  violation.rule = in.string();
  violation.text = in.string();
  violation.when = TimePoint(Duration(in.i64()));
  violation.place = in.string();
  report.causes = in.string();
  report.interrupted = in.boolean();
  report.diagnosis = in.string();
  report.error = in.string();
  report.is_replay = in.boolean();
  report.recording = in.string();
  report.checkpoints.resize(std::min<std::uint64_t>(in.u64(), bytes.size()));
  for (std::uint16_t& checkpoint : report.checkpoints)
    checkpoint = static_cast<std::uint16_t>(in.u64());
  for (auto left = std::min<std::uint64_t>(in.u64(), bytes.size()); left > 0; --left) {
    const std::uint64_t position = in.u64();
    report.warnings[position] = in.string();
  }
  report.cpu_time = Duration(in.i64());
  if (violated) report.violation = std::move(violation);
  if (!in.complete()) return fail(Errc::corrupt, "a worker process sent a malformed seed report");
  return report;
}

void SweepReport::add(const SeedReport& report) {
  warnings = seeds == 0 ? report.warnings : common_warnings(warnings, report.warnings);
  ++seeds;
  events += report.events;
  strikes += report.strikes;
  leaders += report.leaders;
  entries += report.entries;
  coverage.add(report.coverage);
  for (std::size_t i = 0; i < report.coverage.errors.size(); ++i)
    if (report.coverage.errors[i].objections > 0)
      objections.add(std::string(error_names()[i]), SeedSet({report.seed, report.seed}));
  virtual_time += std::chrono::floor<std::chrono::microseconds>(report.virtual_time);
  for (std::size_t i = 0; i < kActs; ++i) {
    counts[i].ok += report.counts[i].ok;
    counts[i].failed += report.counts[i].failed;
    counts[i].unknown += report.counts[i].unknown;
  }
  for (std::size_t i = 0; i < 4; ++i) {
    staleness.reads[i] += report.staleness.reads[i];
    staleness.stale[i] += report.staleness.stale[i];
  }
  last_hash = report.hash;
  if (report.violation) violated.emplace(report.seed, report.violation->rule);
}

bool SweepReport::has_only_failed_transactions() const {
  return !warnings.empty() && counts[static_cast<std::size_t>(Act::transaction)].ok == 0;
}

std::vector<std::string> SweepReport::never_reached() const {
  return zero_counts(*this, kCoverageSeeds);
}

std::vector<std::string> SweepReport::missing() const {
  if (!requires_coverage && seeds < kCoverageSeeds) return {};
  return zero_counts(*this, seeds);
}

std::string summary_line(const SweepReport& report) {
  return fmt::format("{}, {} violated an invariant; {} h {} min of virtual time, {}\n",
                     counted(report.seeds, "seed"), report.violated.size(),
                     report.virtual_time / std::chrono::hours(1),
                     report.virtual_time / std::chrono::minutes(1) % 60, totals_text(report));
}

std::string objection_lines(const ObjectionSeeds& objections) {
  std::string text;
  for (const auto& [error, seeds] : objections.by_error())
    text += fmt::format("note: the ledger found no cause for '{}' in {} {}\n", error,
                        seeds.count() == 1 ? "seed" : "seeds", seeds.text());
  return text;
}

std::string coverage_line(const std::vector<std::string>& names, bool is_error) {
  if (names.empty()) return {};
  if (is_error)
    return fmt::format("error: the sweep never exercised: {}\n", fmt::join(names, "; "));
  return fmt::format("note: not reached, which can be chance in fewer than {} seeds: {}\n",
                     SweepReport::kCoverageSeeds, fmt::join(names, "; "));
}

std::string describe(const SeedReport& report, bool stats) {
  return fmt::format("{}\n{}\n{:.3f} s of virtual time, {}\n{}hash {:016x}\n",
                     report.is_replay ? "the plan passed" : run_name(report), report.swarm,
                     static_cast<double>(report.virtual_time / milliseconds(1)) / 1000,
                     totals_text(report),
                     stats ? report.coverage.describe_excuses(false) + counts_text(report.counts) +
                                 stale_text(report.staleness)
                           : "",
                     report.hash);
}

std::string describe(const SweepReport& report, bool stats) {
  std::string text = summary_line(report);
  if (stats)
    text += report.coverage.describe() + counts_text(report.counts) + stale_text(report.staleness) +
            objection_lines(report.objections);
  if (const auto missing = report.missing(); !missing.empty())
    text += coverage_line(missing, true);
  else if (report.seeds >= SweepReport::kCoverageNoteSeeds)
    text += coverage_line(report.never_reached(), false);
  if (report.tries_all && report.seeds >= SweepReport::kCoverageNoteSeeds)
    for (const std::string& rare : report.coverage.rare_defences(report.seeds))
      text += "note: fewer than 10 in 1,000 seeds took the defensive branch " + rare + "\n";
  const bool toothless = report.staleness.stale[0] == 0 || report.staleness.stale[1] == 0;
  if (report.tries_all && report.seeds >= kTeethSeeds && toothless) {
    text +=
        "warning: no stale read occurred at level none, or none at level weak, so this sweep "
        "cannot distinguish the read levels\n";
  }
  if (report.violated.size() > 1) {
    text += "failing seeds:\n";
    for (const auto& [seed, rule] : report.violated)
      text += fmt::format("  seed {}: {}\n", seed, rule);
  }
  return text;
}

}  // namespace lockstep::sim
