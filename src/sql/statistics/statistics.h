// A node's statistics by normalized statement, and its log of slow statements. They are local to
// one incarnation of the node, and bounded. Event-loop thread only.
//
// A worker has no clock. So the event loop times each job, and divides that time among the job's
// statements in proportion to their work in SQLite's virtual machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/log.h"
#include "base/time.h"
#include "env/clock.h"
#include "sql/statistics/samples.h"

namespace lockstep::sql {

struct StatementFigures {
  // Statements that commit together share pages, so pages are counted in fractions.
  static constexpr std::uint64_t kPartsOfPage = 1024;

  std::uint64_t calls = 0;
  Duration time{};
  Duration writer_time{};  // It includes `idle_time`.
  Duration idle_time{};    // Its transaction held the writer and waited for the next statement.
  std::uint64_t rows = 0;
  std::uint64_t full_scans = 0;
  std::uint64_t scan_steps = 0;
  std::uint64_t page_parts = 0;
  std::uint64_t conflicts = 0;

  [[nodiscard]] std::uint64_t pages() const {
    return (page_parts + kPartsOfPage / 2) / kPartsOfPage;
  }
  StatementFigures& operator+=(const StatementFigures& more);
  void add(const StatementSample& sample, Duration its_time);
};

// Divides an amount among parts of known total weight. The shares add up to the amount.
class Apportioner {
 public:
  Apportioner(std::uint64_t amount, std::uint64_t weight) : amount_(amount), weight_(weight) {}
  std::uint64_t take(std::uint64_t weight);

 private:
  std::uint64_t amount_;
  std::uint64_t weight_;
};

class StatementStatistics {
 public:
  struct Entry {
    ShapePtr shape;
    StatementFigures figures = {};
    std::uint64_t last_use = 0;
  };

  // A statement that runs or holds the writer for `slow` is logged, unless that is zero. `clock`
  // and `log` outlive this object.
  StatementStatistics(const env::Clock& clock, LogSink& log, bool is_enabled, Duration slow);

  [[nodiscard]] bool is_enabled() const { return is_enabled_; }
  // Adds one call, or the calls of one commit. If the table is full, a tenth of it is evicted: the
  // least recently used entries of the half that has cost the least time.
  void add(const ShapePtr& shape, const StatementFigures& figures);
  // Empties the buffer of a read job that took `elapsed`.
  void add_reads(SampleBuffer& buffer, Duration elapsed);
  void reset();

  [[nodiscard]] const std::map<std::uint64_t, Entry>& entries() const { return entries_; }
  [[nodiscard]] std::uint64_t evicted() const { return evicted_; }
  // When counting began, and how long ago.
  [[nodiscard]] WallTime since() const { return since_wall_; }
  [[nodiscard]] Duration age() const { return clock_.now() - since_; }

 private:
  void evict();
  void log_slow(const StatementShape& shape, const StatementFigures& figures);

  const env::Clock& clock_;
  LogSink& log_;
  const bool is_enabled_;
  const Duration slow_;
  std::map<std::uint64_t, Entry> entries_;  // By the ID of the shape.
  std::uint64_t uses_ = 0;
  std::uint64_t evicted_ = 0;
  TimePoint since_;
  WallTime since_wall_;
};

}  // namespace lockstep::sql
