#include "sql/limits/meter.h"

#include <utility>

#include "base/check.h"
#include "sql/limits/per_thread.h"
#include "sql/limits/read_share.h"
#include "sql/util/lane_locks.h"

namespace lockstep::sql {
namespace {

// Between two looks at the interruption.
constexpr unsigned kAllocationsPerLook = 1000;
constexpr std::uint64_t kBytesWorthALook = 1u << 20;

// Marks tell apart what was allocated for whom, and decide nothing else.
std::uint32_t next_mark() {
  static SharedWord<std::uint32_t> last = 0;
  const std::uint32_t mark = ++last;
  return mark != 0 ? mark : ++last;
}

}  // namespace

Meter::Meter() {
  start(~std::uint64_t{0});
}

void Meter::start(std::uint64_t bytes_max) {
  mark_ = next_mark();
  bytes_max_ = bytes_max;
  held_ = 0;
  ran_out_of_stack_ = false;
}

Meter* Meter::in_force() {
  return per_thread<Meter>();
}

Meter* Meter::exchange_in_force(Meter* meter) {
  return std::exchange(per_thread<Meter>(), meter);
}

bool Meter::has_stack() {
  const auto here = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
  if (here + kStackBytesMax >= stack_base_) return true;
  ran_out_of_stack_ = true;
  return false;
}

bool Meter::may_fetch_page() {
  return !armed_ || share_ == nullptr || share_->covers_page();
}

bool Meter::take(std::uint64_t bytes) {
  CHECK(armed_);
  if (refuses(bytes, held_)) return false;
  held_ += bytes;
  return true;
}

bool Meter::resize(std::uint64_t before, std::uint64_t after) {
  const std::uint64_t others = held_ - before;
  if (armed_ && refuses(after, others)) return false;
  held_ = others + after;
  return true;
}

bool Meter::refuses(std::uint64_t bytes, std::uint64_t beside) {
  if (allocations_left_ == 0) return true;
  --allocations_left_;
  if (beside > bytes_max_ || bytes > bytes_max_ - beside) return true;
  if (share_ != nullptr && !share_->covers(beside + bytes)) return true;
  if (interruption_ == nullptr) return false;
  if (++allocations_to_look_ < kAllocationsPerLook && bytes < kBytesWorthALook) return false;
  allocations_to_look_ = 0;
  return interruption_->must_end();
}

MeterScope::MeterScope(Meter& meter) : before_(Meter::exchange_in_force(&meter)) {
  meter.stack_base_ = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
}

MeterScope::~MeterScope() {
  Meter::exchange_in_force(before_);
}

}  // namespace lockstep::sql
