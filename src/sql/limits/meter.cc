#include "sql/limits/meter.h"

#include <sqlite3_shim.h>

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/limits/cache_loan.h"
#include "sql/limits/memory.h"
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

// SQLite implements a blob handle as a running statement that has no text.
bool has_open_blob(sqlite3* db) {
  for (sqlite3_stmt* each = nullptr; (each = sqlite3_next_stmt(db, each)) != nullptr;)
    if (sqlite3_sql(each) == nullptr) return true;
  return false;
}

}  // namespace

Meter::Meter() {
  start(~std::uint64_t{0});
}

void Meter::start(std::uint64_t bytes_max) {
  mark_ = next_mark();
  bytes_max_ = bytes_max;
  held_ = 0;
  has_interrupted_ = false;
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

// An extension's statements can be interrupted at any step, but sqlite3_blob_read() cannot, so an
// extension may not expect that.
bool Meter::stops_page_reads() const {
  return share_ != nullptr && share_->has_failed_trial() && sqlite3_is_interrupted(db_) != 0 &&
         !has_open_blob(db_);
}

void Meter::count_page() {
  if (!armed_) return;
  if (share_ != nullptr) share_->count_page();
  poll(false);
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
  if (beside > bytes_max_ || bytes > bytes_max_ - beside) return true;
  if (share_ != nullptr && !share_->grants(beside + bytes)) return true;
  if (allocations_left_ > 0) --allocations_left_;
  poll(bytes >= kBytesWorthALook);
  return false;
}

void Meter::poll(bool is_urgent) {
  if (allocations_left_ == 0 || (share_ != nullptr && share_->has_failed_trial())) {
    has_interrupted_ = true;
  } else if (interruption_ != nullptr &&
             (++allocations_to_look_ >= kAllocationsPerLook || is_urgent)) {
    allocations_to_look_ = 0;
    has_interrupted_ = has_interrupted_ || interruption_->must_end();
  }
  // SQLite forgets an interrupt when a statement starts, so it is repeated.
  if (has_interrupted_) update_interrupt();
}

void Meter::end_loan() {
  if (loan_ == nullptr || sqlite3_txn_state(db_, nullptr) == SQLITE_TXN_WRITE) return;
  if (LOCKSTEP_BUG(borrowed_cache_kept) || !loan_->end()) return;
  // Pages that stayed would be scattered over the heap, and keep its free parts resident.
  resize_cache(left_out_, 0);
  resize_cache(left_out_, loan_->pages());
}

void Meter::update_interrupt() {
  lockstep_sqlite3_set_interrupted(db_, armed_ ? 1 : 0);
}

MeterScope::MeterScope(Meter& meter) : before_(Meter::exchange_in_force(&meter)) {
  meter.stack_base_ = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
}

MeterScope::~MeterScope() {
  Meter::in_force()->end_loan();
  Meter::exchange_in_force(before_);
}

}  // namespace lockstep::sql
