#include "sim/cli/recorded_sweep.h"

#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/version.h"
#include "sim/check/history/printable.h"
#include "sim/world/instruments/tables.h"
#include "sql/fingerprint.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kRecordedDetailsMax = 4096;

using CountVisitor = std::function<void(const char* table, std::string_view name, std::uint64_t&)>;

void visit_coverage(Coverage& coverage, const CountVisitor& visit) {
  for (std::size_t i = 0; i < kFaults; ++i) {
    const char* const name = fault_name(static_cast<Fault>(i));
    visit("fault_seeds", name, coverage.faults[i].drawn);
    visit("faults_injected", name, coverage.faults[i].struck);
    visit("faults_effective", name, coverage.faults[i].felt);
  }
  for (std::size_t i = 0; const std::string_view name : workload_names())
    visit("workload_seeds", name, coverage.workloads[i++]);
  for (std::size_t i = 0; i < kSigns; ++i) visit("probes", kSignNames[i], coverage.signs[i]);
  for (std::size_t i = 0; i < kRefusals; ++i)
    visit("disk_errors", kRefusalNames[i], coverage.refusals[i]);
  for (std::size_t i = 0; i < kRuleCount; ++i)
    visit("invariants_checked", kInvariants[i].rule, coverage.judged[i]);
  for (std::size_t i = 0; i < tunable_rows().size(); ++i)
    visit("tunable_seeds", tunable_rows()[i].name, coverage.instruments.tunables[i]);
  for (std::size_t i = 0; i < defence_rows().size(); ++i)
    visit("defence_seeds", defence_rows()[i].name, coverage.instruments.defences[i]);
  for (std::size_t i = 0; const std::string_view name : exclusion_names())
    visit("allowances", name, coverage.allowances[i++]);
  for (std::size_t i = 0; i < coverage.errors.size(); ++i) {
    visit("errors_judged", error_names()[i], coverage.errors[i].judged);
    visit("objections", error_names()[i], coverage.errors[i].objections);
    visit("objection_seeds", error_names()[i], coverage.errors[i].seeds);
  }
}

// Gives each counter its name in a record. `visit` may change the counter.
void visit_counts(SweepReport& totals, const CountVisitor& visit) {
  auto time_us = static_cast<std::uint64_t>(totals.virtual_time.count());
  visit("totals", "virtual_time_us", time_us);
  totals.virtual_time = std::chrono::microseconds(time_us);
  visit("totals", "events", totals.events);
  visit("totals", "faults", totals.strikes);
  visit("totals", "leaders", totals.leaders);
  visit("totals", "entries", totals.entries);
  visit_coverage(totals.coverage, visit);
  for (std::size_t i = 0; i < kActs; ++i) {
    const char* const name = act_name(static_cast<Act>(i));
    visit("operations_ok", name, totals.counts[i].ok);
    visit("operations_failed", name, totals.counts[i].failed);
    visit("operations_unknown", name, totals.counts[i].unknown);
  }
  for (std::size_t i = 0; i < totals.staleness.reads.size(); ++i) {
    const char* const name = check::level_name(static_cast<check::Level>(i));
    visit("reads", name, totals.staleness.reads[i]);
    visit("stale_reads", name, totals.staleness.stale[i]);
  }
}

// Shards may have the same input file under different paths, or different files under one path.
Result<std::string> recorded_options(SimOptions options) {
  for (std::string* const file : {&options.story_file, &options.workload_file}) {
    if (file->empty()) continue;
    TRY_ASSIGN(const std::string hash, hash_of_file(*file));
    *file = "hash:" + hash;
  }
  const std::string flags = replay_flags(options);
  return flags.empty() ? flags : flags.substr(1);
}

Result<SweepRecord> new_record(const SimOptions& options) {
  SweepRecord record;
  record.build.version = kVersion;
  record.build.commit = kCommit;
  record.build.sqlite = sql::sqlite_build().version;
  TRY_ASSIGN(record.build.program, hash_of_file("/proc/self/exe"));
  TRY_ASSIGN(record.options, recorded_options(options));
  record.sweep = options.all_shards;
  return record;
}

// Returns the saved record, or `fresh` if there is none.
Result<SweepRecord> record_to_resume(const SimOptions& options, const SweepRecord& fresh) {
  auto saved = read_record(options.record_file);
  if (!saved && saved.error().code == Errc::not_found) return fresh;
  if (!saved) return saved;
  const std::string name = check::printable(options.record_file);
  TRY(check_same_sweep(*saved, name, fresh, "this command"));
  const SeedSet own({.first = options.first_seed, .last = options.last_seed});
  if (const SeedSet others = saved->done.without(own); !others.empty())
    return fail(Errc::invalid, fmt::format("{} has the seeds {}, but --seeds and --shard select {}",
                                           name, others.text(), own.text()));
  saved->widen(fresh.sweep);
  return saved;
}

void restore_seeds(const SweepRecord& record, const SimOptions& options, SweepResults& results) {
  if (!options.junit.empty()) results.passed = record.done.without(record.failed()).seeds();
  for (const auto& [invariant, group] : record.failures) {
    for (const std::uint64_t seed : group.seeds.seeds()) {
      FailedSeed& failed = results.failed[seed];
      failed.is_from_record = true;
      failed.violation.rule = invariant;
      if (seed == group.seeds.lowest()) failed.violation.text = group.details;
      failed.report =
          fmt::format("seed {} violated an invariant before the sweep resumed: {}\nreplay: {}\n",
                      seed, invariant, replay_command(options, seed));
    }
    for (const auto& [place, seeds] : group.places)
      for (const std::uint64_t seed : seeds.seeds()) results.failed[seed].violation.place = place;
  }
}

}  // namespace

Result<RecordedSweep> RecordedSweep::open(const SimOptions& options, SweepResults& results) {
  TRY_ASSIGN(const SweepRecord fresh, new_record(options));
  TRY_ASSIGN(RecordWriter writer, RecordWriter::open(options.record_file));
  auto record = record_to_resume(options, fresh);
  if (!record)
    return fail(record.error().code,
                fmt::format("cannot resume: {}. To start again, give --record a new file",
                            record.error().text));
  restore_totals(*record, results.totals);
  restore_seeds(*record, options, results);
  RecordedSweep sweep(options, std::move(writer), std::move(*record));
  TRY(sweep.save(results.totals));
  return sweep;
}

Status RecordedSweep::add(const SeedReport& report, const SweepReport& totals) {
  const SeedRange seed{.first = report.seed, .last = report.seed};
  record_.done.add(seed);
  record_.cpu_time_us += static_cast<std::uint64_t>(report.cpu_time / microseconds(1));
  if (const auto& violation = report.violation) {
    FailureGroup failure{
        .seeds = SeedSet(seed),
        .details = check::printable_lines(violation->text.substr(0, kRecordedDetailsMax)),
        .replay = check::printable(replay_command(*options_, report.seed))};
    if (!violation->place.empty()) failure.places[check::printable(violation->place)].add(seed);
    record_.failures[check::printable(violation->rule)].add(failure);
  }
  return report.violation || writer_.is_due() ? save(totals) : Status();
}

Status RecordedSweep::save(const SweepReport& totals) {
  store_totals(totals, record_);
  return writer_.write(record_);
}

void store_totals(SweepReport totals, SweepRecord& record) {
  visit_counts(totals, [&record](const char* table, std::string_view name, std::uint64_t& count) {
    record.counts[table][std::string(name)] = count;
  });
  const auto names = totals.never_reached();
  record.never_reached = {names.begin(), names.end()};
  record.warnings = totals.warnings;
  record.objections = totals.objections;
}

void restore_totals(const SweepRecord& record, SweepReport& totals) {
  auto counts = record.counts;
  visit_counts(totals, [&counts](const char* table, std::string_view name, std::uint64_t& count) {
    count = counts[table][std::string(name)];
  });
  totals.seeds = record.done.count();
  totals.warnings = record.warnings;
  totals.objections = record.objections;
  for (const auto& [invariant, group] : record.failures)
    for (const std::uint64_t seed : group.seeds.seeds()) totals.violated[seed] = invariant;
}

}  // namespace lockstep::sim
