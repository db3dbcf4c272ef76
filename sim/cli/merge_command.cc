#include "sim/cli/merge_command.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdio>
#include <string_view>
#include <utility>

#include "base/flags/command_line.h"
#include "sim/check/history/printable.h"
#include "sim/cli/record/record_file.h"
#include "sim/cli/recorded_sweep.h"
#include "sim/cli/report.h"

namespace lockstep::sim {
namespace {

constexpr std::string_view kMergeUsage =
    R"(usage: lockstep-sim merge [--output FILE] [--stats] RECORD...

Combines the records that sweeps wrote with --record, or that earlier merges wrote, and prints the
totals, the failing seeds and the missing seeds. A directory stands for its files *.json. All
records must have the same build and options, and no seed may be in two of them.

  --output FILE  write the merged record to FILE; an existing FILE is replaced only if the merged
                 record includes all of its seeds
  --json         print the merged record instead of text
  --stats        also print the tables of counters and coverage
  -h, --help     print this help

Exit status: 0 every seed ran and passed; 1 a seed failed, or 20000 or more seeds left something
unexercised; 2 bad usage, or the records cannot be merged; 3 nothing failed, but seeds are missing.
)";

struct MergeOptions {
  std::vector<std::string> inputs;
  std::string output;
  bool json = false;
  bool stats = false;
  bool help = false;
};

Result<MergeOptions> parse_merge_options(const std::vector<std::string>& arguments) {
  MergeOptions options;
  TRY_ASSIGN(const auto given, split_command_line(arguments, {"--output"}, {"--json", "--stats"}));
  for (const auto& [name, value] : given) {
    if (name == "--output" && value.empty()) return fail(Errc::invalid, "--output needs a path");
    if (name.empty()) options.inputs.push_back(value);
    if (name == "--output") options.output = value;
    if (name == "--json") options.json = true;
    if (name == "--stats") options.stats = true;
    if (name == "--help") options.help = true;
  }
  if (options.inputs.empty() && !options.help)
    return fail(Errc::invalid, "merge needs at least one record, or a directory of records");
  return options;
}

Status check_disjoint(const NamedRecord& one, const NamedRecord& other) {
  const SeedSet shared = one.record.done.shared_with(other.record.done);
  if (shared.empty()) return {};
  if (one.name == other.name)
    return fail(Errc::invalid, one.name + " is given twice. Name each record once");
  return fail(Errc::invalid,
              fmt::format("{} and {} both have the seeds {}, which would be counted twice. Leave "
                          "one of them out",
                          one.name, other.name, shared.text()));
}

void add_record(SweepRecord& sum, const SweepRecord& part) {
  sum.widen(part.sweep);
  if (part.done.empty()) return;
  sum.warnings = sum.done.empty() ? part.warnings : common_warnings(sum.warnings, part.warnings);
  sum.done.add(part.done);
  sum.cpu_time_us += part.cpu_time_us;
  for (const auto& [invariant, group] : part.failures) sum.failures[invariant].add(group);
  for (const auto& [error, seeds] : part.objections.by_error()) sum.objections.add(error, seeds);
  for (const auto& [table, numbers] : part.counts)
    for (const auto& [name, number] : numbers) sum.counts[table][name] += number;
  std::erase_if(sum.never_reached,
                [&part](const std::string& name) { return !part.never_reached.contains(name); });
}

Result<SweepRecord> read_and_merge(const MergeOptions& options) {
  std::vector<NamedRecord> parts;
  for (const std::string& input : options.inputs) {
    TRY_ASSIGN(const auto paths, record_paths(input, options.output));
    for (const std::string& path : paths) {
      auto record = read_record(path);
      if (!record)
        return fail(record.error().code,
                    record.error().text + ". Replace it with a shard's record, or leave it out");
      parts.push_back({.name = check::printable(path), .record = std::move(*record)});
    }
  }
  return merge_records(parts);
}

// `--output shard-*.json` must not destroy the first shard's record.
Status check_replaceable(const std::string& path, const SweepRecord& merged) {
  const auto old = read_record(path);
  if (!old && old.error().code == Errc::not_found) return {};
  TRY(old);
  const std::string name = check::printable(path);
  TRY(check_same_sweep(*old, name, merged, "the merged record"));
  const SeedSet lost = old->done.without(merged.done);
  if (lost.empty()) return {};
  return fail(Errc::invalid,
              fmt::format("{} has the seeds {}, which the merged record lacks", name, lost.text()));
}

Status write_merged(const std::string& path, const SweepRecord& merged) {
  TRY_ASSIGN(RecordWriter writer, RecordWriter::open(path));
  if (const Status replaceable = check_replaceable(path, merged); !replaceable)
    return fail(Errc::exists, fmt::format("--output would overwrite a file: {}. Remove it, or "
                                          "choose another name",
                                          replaceable.error().text));
  return writer.write(merged);
}

std::string named_seeds(const SeedSet& seeds) {
  return (seeds.count() == 1 ? "seed " : "seeds ") + seeds.text();
}

std::string merged_text(const SweepRecord& record, const SweepReport& totals, bool lacks_coverage,
                        bool stats) {
  std::string text = fmt::format("lockstep-sim {}{}{}\n{}", describe(record.build),
                                 record.options.empty() ? "" : " with ", record.options,
                                 stats ? describe(totals, true) : summary_line(totals));
  const SeedSet missing = record.missing();
  const std::string sweep = SeedSet(record.sweep).text();
  text += missing.empty() ? fmt::format("complete: every seed of {} ran\n", sweep)
                          : fmt::format("incomplete: of the seeds {}, these did not run: {}\n",
                                        sweep, missing.text());
  if (totals.seeds >= SweepReport::kCoverageNoteSeeds)
    text +=
        coverage_line({record.never_reached.begin(), record.never_reached.end()}, lacks_coverage);
  for (const auto& [position, warning] : record.warnings) text += "warning: " + warning + "\n";
  for (const auto& [invariant, group] : record.failures) {
    text +=
        fmt::format("{}: {}\n  replay: {}\n", invariant, named_seeds(group.seeds), group.replay);
    for (const auto& [place, seeds] : group.places)
      text += fmt::format("  reported at {}: {}\n", place, named_seeds(seeds));
  }
  return check::printable_lines(text);
}

Result<int> merge_and_report(const MergeOptions& options) {
  TRY_ASSIGN(const SweepRecord merged, read_and_merge(options));
  if (!options.output.empty()) TRY(write_merged(options.output, merged));
  SweepReport totals;
  restore_totals(merged, totals);
  totals.tries_all = false;  // The record itself says what was never reached.
  const bool lacks_coverage =
      totals.seeds >= SweepReport::kCoverageSeeds && !merged.never_reached.empty();
  fmt::print("{}", options.json ? record_json(merged)
                                : merged_text(merged, totals, lacks_coverage, options.stats));
  if (merged.options.contains("--workload") && totals.has_only_failed_transactions())
    return fail(Errc::invalid, "no transaction succeeded, so the sweep proves nothing");
  if (!merged.failures.empty() || lacks_coverage) return 1;
  return merged.missing().empty() ? 0 : 3;
}

}  // namespace

Result<SweepRecord> merge_records(std::span<const NamedRecord> parts) {
  const NamedRecord& first = parts.front();
  SweepRecord sum = first.record;
  for (std::size_t i = 1; i < parts.size(); ++i) {
    const NamedRecord& part = parts[i];
    if (const Status same = check_same_sweep(first.record, first.name, part.record, part.name);
        !same)
      return fail(Errc::invalid, same.error().text + ". Merge each sweep by itself");
    if (!part.record.done.shared_with(sum.done).empty())
      for (const NamedRecord& earlier : parts.first(i)) TRY(check_disjoint(earlier, part));
    add_record(sum, part.record);
  }
  return sum;
}

int run_merge_command(const std::vector<std::string>& arguments) {
  const auto options = parse_merge_options(arguments);
  if (!options) {
    fmt::print(stderr, "lockstep-sim: {}\nRun lockstep-sim merge --help for usage.\n",
               check::printable(options.error().text));
    return 2;
  }
  if (options->help) {
    fmt::print("{}", kMergeUsage);
    return 0;
  }
  const auto status = merge_and_report(*options);
  if (!status) fmt::print(stderr, "lockstep-sim: {}\n", status.error().text);
  return status.value_or(2);
}

}  // namespace lockstep::sim
