#include "sql/statistics/samples.h"

#include "base/bugs.h"
#include "base/hash.h"
#include "base/text/shortened_sql.h"

namespace lockstep::sql {
namespace {

// In steps of the virtual machine: the cost of any run, and that of a changed row. DELETE without
// WHERE takes a few steps for any number of rows.
constexpr std::uint64_t kRunWork = 50;
constexpr std::uint64_t kChangedRowWork = 10;
// A request that alternates between up to this many statements needs one sample for each.
constexpr std::size_t kSamplesSearched = 8;
constexpr std::size_t kShapeBytesMax = 4096;

}  // namespace

ShapePtr SampleBuffer::shape_of(const char* sql, std::string_view names) {
  const std::string_view text = normalizer_.normalize(sql, names);
  const std::uint64_t id = hash64(text);
  ShapePtr& recent = recent_shapes_[id % recent_shapes_.size()];
  if (recent == nullptr || recent->id != id)
    recent = std::make_shared<const StatementShape>(
        StatementShape{id, shortened_sql(text, kShapeBytesMax)});
  return recent;
}

std::size_t SampleBuffer::place_for(const ShapePtr& shape) {
  const std::size_t size = samples_.size();
  for (std::size_t i = size; i > 0 && size - i < kSamplesSearched; --i) {
    if (samples_[i - 1].request != request_) break;
    if (samples_[i - 1].shape->id == shape->id) return i - 1;
  }
  if (size > kSamplesMax) return kSamplesMax;
  StatementSample& sample = samples_.emplace_back();
  sample.shape = size < kSamplesMax ? shape : shape_of(kOtherStatements.data(), {});
  sample.request = request_;
  return size;
}

void SampleBuffer::add(const ShapePtr& shape, const StatementRun& run) {
  last_ = place_for(shape);
  StatementSample& sample = samples_[last_];
  const std::uint64_t work = kRunWork + run.steps + (run.writes ? kChangedRowWork * run.rows : 0);
  work_ += work;
  sample.work += work;
  if (run.writes) sample.write_work += work;
  if (repeats_) return;
  ++sample.calls;
  sample.rows += run.rows;
  sample.full_scans += run.scan_steps > 0 ? 1 : 0;
  sample.scan_steps += run.scan_steps;
}

void SampleBuffer::undo_from(std::size_t request) {
  request_ = request;
  if (LOCKSTEP_BUG(statistics_count_restarts)) return;
  for (auto each = samples_.rbegin(); each != samples_.rend() && each->request >= request; ++each)
    each->calls = each->rows = each->full_scans = each->scan_steps = each->write_work = 0;
}

}  // namespace lockstep::sql
