// What the statements of one job have done. A worker fills its SampleBuffer without a lock or a
// clock, and the event loop empties it when the job has ended (sql/statistics/statistics.h).
// Nothing that executes SQL reads a sample, so statistics cannot change a result.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/limits/per_thread.h"
#include "sql/statistics/normalizer.h"

namespace lockstep::sql {

// A normalized statement. Prepared statements, samples and the statistics share it across threads.
struct StatementShape {
  std::uint64_t id = 0;  // The hash of the text before it was shortened.
  std::string text;
};
using ShapePtr = std::shared_ptr<const StatementShape>;

// One run of a prepared statement.
struct StatementRun {
  std::uint64_t steps = 0;  // Of SQLite's virtual machine.
  std::uint64_t rows = 0;   // Changed by a write, or else returned.
  std::uint64_t scan_steps = 0;
  bool writes = false;
};

// Runs of one shape in one request.
struct StatementSample {
  ShapePtr shape;
  std::size_t request = 0;
  std::uint64_t calls = 0;
  std::uint64_t rows = 0;
  std::uint64_t full_scans = 0;
  std::uint64_t scan_steps = 0;
  std::uint64_t work = 0;        // The job's time is divided in proportion to this.
  std::uint64_t write_work = 0;  // A commit's pages are divided in proportion to this.
};

class SampleBuffer {
 public:
  // Further statements of a job count as kOtherStatements.
  static constexpr std::size_t kSamplesMax = 4096;
  static constexpr std::string_view kOtherStatements = "(other statements)";

  // While it exists, the statements that this thread runs are recorded in `buffer`, if not null.
  class Scope {
   public:
    explicit Scope(SampleBuffer* buffer) : outer_(std::exchange(in_force(), buffer)) {}
    ~Scope() { in_force() = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    SampleBuffer* const outer_;
  };

  // While it exists, this thread repeats statements that were counted before. They take time and
  // write pages, but are no calls.
  class RepeatScope {
   public:
    RepeatScope() { set(true); }
    ~RepeatScope() { set(false); }
    RepeatScope(const RepeatScope&) = delete;
    RepeatScope& operator=(const RepeatScope&) = delete;

   private:
    static void set(bool repeats) {
      if (in_force() != nullptr) in_force()->repeats_ = repeats;
    }
  };

  // The buffer of this thread's job, or null.
  static SampleBuffer*& in_force() { return per_thread<SampleBuffer>(); }
  // This thread goes on with the request at this position of its job. Earlier runs of that request
  // and of later ones have been undone, and only their time still counts.
  static void resume_at(std::size_t request) {
    if (in_force() != nullptr) in_force()->undo_from(request);
  }
  static void restart_request() {
    if (in_force() != nullptr) resume_at(in_force()->request_);
  }

  // The arguments are those of Normalizer::normalize().
  ShapePtr shape_of(const char* sql, std::string_view names);
  void add(const ShapePtr& shape, const StatementRun& run);

  [[nodiscard]] std::span<StatementSample> samples() { return samples_; }
  // The sample of the statement that ran last. Precondition: there is one.
  [[nodiscard]] const StatementSample& last() const { return samples_[last_]; }
  [[nodiscard]] std::uint64_t work() const { return work_; }
  void clear() {
    samples_.clear();
    request_ = work_ = 0;
  }

 private:
  void undo_from(std::size_t request);
  std::size_t place_for(const ShapePtr& shape);

  std::vector<StatementSample> samples_;
  std::size_t last_ = 0;
  std::size_t request_ = 0;
  std::uint64_t work_ = 0;
  bool repeats_ = false;
  // By ID. A statement with literals is prepared for each call, and finds its shape here.
  std::array<ShapePtr, 64> recent_shapes_;
  Normalizer normalizer_;
};

}  // namespace lockstep::sql
