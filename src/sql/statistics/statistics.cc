#include "sql/statistics/statistics.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "base/text/shortened_sql.h"

namespace lockstep::sql {
namespace {

constexpr Tunable<std::size_t> kStatisticsEntriesMax{"statement_statistics_max", 1000};
constexpr std::size_t kEvictedDivisor = 10;
constexpr std::size_t kLoggedTextBytes = 500;

Duration cost_of(const StatementFigures& figures) {
  return std::max(figures.time, figures.writer_time);
}

}  // namespace

StatementFigures& StatementFigures::operator+=(const StatementFigures& more) {
  calls += more.calls;
  time += more.time;
  writer_time += more.writer_time;
  idle_time += more.idle_time;
  rows += more.rows;
  full_scans += more.full_scans;
  scan_steps += more.scan_steps;
  page_parts += more.page_parts;
  conflicts += more.conflicts;
  return *this;
}

void StatementFigures::add(const StatementSample& sample, Duration its_time) {
  calls += sample.calls;
  time += its_time;
  rows += sample.rows;
  full_scans += sample.full_scans;
  scan_steps += sample.scan_steps;
}

std::uint64_t Apportioner::take(std::uint64_t weight) {
  CHECK(weight <= weight_);
  if (weight == 0) return 0;
  // The second product can wrap only for weights above 2^32, and then costs some precision.
  const std::uint64_t share =
      weight == weight_
          ? amount_
          : std::min(amount_, amount_ / weight_ * weight + amount_ % weight_ * weight / weight_);
  amount_ -= share;
  weight_ -= weight;
  return share;
}

StatementStatistics::StatementStatistics(const env::Clock& clock, LogSink& log, bool is_enabled,
                                         Duration slow)
    : clock_(clock),
      log_(log),
      is_enabled_(is_enabled),
      slow_(slow > Duration::zero() ? slow : Duration::max()),
      since_(clock.now()),
      since_wall_(clock.wall()) {}

void StatementStatistics::add(const ShapePtr& shape, const StatementFigures& figures) {
  if (cost_of(figures) >= slow_) log_slow(*shape, figures);
  auto found = entries_.find(shape->id);
  if (found == entries_.end()) {
    if (entries_.size() >= kStatisticsEntriesMax() && !LOCKSTEP_BUG(statistics_unbounded)) evict();
    found = entries_.emplace(shape->id, Entry{.shape = shape}).first;
  }
  found->second.figures += figures;
  found->second.last_use = ++uses_;
}

void StatementStatistics::add_reads(SampleBuffer& buffer, Duration elapsed) {
  Apportioner time(static_cast<std::uint64_t>(elapsed.count()), buffer.work());
  for (const StatementSample& sample : buffer.samples()) {
    StatementFigures figures;
    figures.add(sample, Duration(time.take(sample.work)));
    add(sample.shape, figures);
  }
  buffer.clear();
}

// Cost alone would evict each new statement before it could add up, and age alone would forget the
// one migration that an operator is looking for.
void StatementStatistics::evict() {
  std::vector<const Entry*> all;
  all.reserve(entries_.size());
  for (const auto& [id, entry] : entries_) all.push_back(&entry);
  const std::size_t count = std::max<std::size_t>(1, all.size() / kEvictedDivisor);
  const auto cheap_end = all.begin() + std::ssize(all) / 2 + std::ssize(all) % 2;
  std::ranges::nth_element(all, cheap_end, {}, [](const Entry* entry) {
    return std::tuple(cost_of(entry->figures), entry->last_use);
  });
  std::ranges::sort(all.begin(), cheap_end, {}, &Entry::last_use);
  all.resize(count);
  for (const Entry* entry : all) entries_.erase(std::uint64_t{entry->shape->id});
  evicted_ += count;
}

void StatementStatistics::reset() {
  entries_.clear();
  evicted_ = 0;
  since_ = clock_.now();
  since_wall_ = clock_.wall();
}

void StatementStatistics::log_slow(const StatementShape& shape, const StatementFigures& figures) {
  log_.write(LogLevel::warning, "slow",
             fmt::format("statement {}: calls {}, time {}, writer {}, idle {}, rows {}, full scans "
                         "{}, scan steps {}, pages {}, conflicts {}: {}",
                         hex_of(shape.id), figures.calls, to_string(figures.time),
                         to_string(figures.writer_time), to_string(figures.idle_time), figures.rows,
                         figures.full_scans, figures.scan_steps, figures.pages(), figures.conflicts,
                         shortened_sql(shape.text, kLoggedTextBytes)));
}

}  // namespace lockstep::sql
