#include "sql/statistics/writer_account.h"

#include <utility>

#include "base/bugs.h"

namespace lockstep::sql {
namespace {

// Beyond this many, a transaction's charges go to the statistics early, and without their pages.
constexpr std::size_t kChargesMax = 1024;
// A batch or a transaction that alternates between up to this many statements has one charge for
// each.
constexpr std::size_t kChargesSearched = 8;

}  // namespace

void WriterAccount::record_in(StatementStatistics& statistics) {
  if (statistics.is_enabled()) statistics_ = &statistics;
}

void WriterAccount::acquire() {
  if (statistics_ == nullptr) return;
  release();
  is_held_ = true;
  charged_until_ = clock_.now();
  early_time_ = {};
  pages_ = 0;
}

Duration WriterAccount::take_elapsed() {
  const TimePoint now = clock_.now();
  return now - std::exchange(charged_until_, now);
}

void WriterAccount::charge_last(Duration time, bool was_idle) {
  if (charges_.empty()) {
    early_time_ += time;
    return;
  }
  StatementFigures& figures = charges_[last_].figures;
  figures.writer_time += time;
  if (was_idle) figures.idle_time += time;
}

SampleBuffer* WriterAccount::begin_job(bool was_idle) {
  if (!is_held_) return nullptr;
  const Duration waited = take_elapsed();
  if (!LOCKSTEP_BUG(statistics_omit_idle_writer)) charge_last(waited, was_idle);
  return &buffer_;
}

std::size_t WriterAccount::place_for(ShapePtr& shape) {
  const std::size_t size = charges_.size();
  for (std::size_t i = size; i > 0 && size - i < kChargesSearched; --i)
    if (charges_[i - 1].shape->id == shape->id) return i - 1;
  charges_.emplace_back(std::move(shape));
  return size;
}

void WriterAccount::end_job() {
  if (!is_held_) return;
  const Duration elapsed = take_elapsed();
  if (buffer_.samples().empty()) {
    buffer_.clear();
    return charge_last(elapsed, false);
  }
  if (charges_.size() >= kChargesMax) flush();
  Apportioner times(static_cast<std::uint64_t>(elapsed.count()), buffer_.work());
  for (StatementSample& sample : buffer_.samples()) {
    const std::size_t place = place_for(sample.shape);
    Charge& charge = charges_[place];
    const Duration time(times.take(sample.work));
    charge.figures.add(sample, time);
    charge.figures.writer_time += time + std::exchange(early_time_, {});
    charge.write_work += sample.write_work;
    write_work_ += sample.write_work;
    if (&sample == &buffer_.last()) last_ = place;
  }
  buffer_.clear();
}

void WriterAccount::add_conflict() {
  if (!charges_.empty()) ++charges_[last_].figures.conflicts;
}

void WriterAccount::flush() {
  Apportioner pages(std::exchange(pages_, 0) * StatementFigures::kPartsOfPage,
                    std::exchange(write_work_, 0));
  for (Charge& charge : charges_) {
    charge.figures.page_parts = pages.take(charge.write_work);
    statistics_->add(charge.shape, charge.figures);
  }
  charges_.clear();
}

void WriterAccount::settle() {
  is_held_ = false;
  charge_last(take_elapsed(), false);
  flush();
}

}  // namespace lockstep::sql
