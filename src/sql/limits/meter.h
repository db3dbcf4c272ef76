// Meter: the memory and the stack that SQLite uses for one request. It counts what the thread in
// its scope allocates while it is armed, except the main file's page cache, which outlives the
// request. The count is approximate: it misses lookaside memory and whatever the connection held
// before.
//
// An allocation beyond a limit on memory or stack fails without reaching malloc
// (sql/limits/memory.h). No other allocation fails, because extensions often crash if one does. A
// request that has to end for another reason gets its memory, and its statement is interrupted.
#pragma once

#include <cstdint>

struct sqlite3;
struct sqlite3_pcache;

namespace lockstep::sql {

class CacheLoan;
class Interruption;
class ReadShare;

class Meter {
 public:
  // SQLite gets no memory further down the stack than this, which ends any recursion that
  // allocates: chains of views, common table expressions, triggers and full-text content tables.
  // It is more than the whole stack of release 0.1.0, whose schemas must still work. The rest of
  // sql::kStackBytes is for recursion that does not allocate (sql/util/nesting.h).
  static constexpr std::uint64_t kStackBytesMax = 10u << 20;

  Meter();
  Meter(const Meter&) = delete;
  Meter& operator=(const Meter&) = delete;

  // The connection to interrupt. Call this before arm().
  void attach(sqlite3* db) { db_ = db; }
  // Holds nothing any more. From here on at most `bytes_max` may be held at a time.
  void start(std::uint64_t bytes_max);
  // An interrupt is in force only while the meter is armed, so the node's own statements still run.
  void arm(bool armed) {
    armed_ = armed;
    if (has_interrupted_) update_interrupt();
  }
  [[nodiscard]] bool is_armed() const { return armed_; }
  // Interrupts the request after this many more allocations.
  void allow(std::uint64_t allocations) { allocations_left_ = allocations; }
  [[nodiscard]] std::uint64_t allocations_left() const { return allocations_left_; }
  // Polled while armed. This also ends operations that take no steps, such as preparing a
  // statement.
  void watch(Interruption* interruption) { interruption_ = interruption; }
  // Asked, while armed, whether so much may be held; null: nobody is.
  void draw_on(ReadShare* share) { share_ = share; }
  [[nodiscard]] bool is_of_read() const { return share_ != nullptr; }
  // Whether it has interrupted the request since start().
  [[nodiscard]] bool has_interrupted() const { return has_interrupted_; }
  // Whether a page of the database should fail with SQLITE_INTERRUPT instead of being read. SQLite
  // looks for an interrupt only between two steps, and a single step reads a whole value, which a
  // read that has failed its trial (ReadShare) would only discard.
  [[nodiscard]] bool stops_page_reads() const;
  // The request visits another page of the database.
  void count_page();
  // The pages of this cache are not counted. See main_cache_of(). Its size follows `loan`, which
  // outlives the meter's use, unless that is null.
  void leave_out(sqlite3_pcache* cache, CacheLoan* loan = nullptr) {
    left_out_ = cache;
    loan_ = loan;
  }
  [[nodiscard]] CacheLoan* loan() const { return loan_; }
  // Shrinks that cache to its ordinary size, unless it holds the pages of a write transaction. The
  // end of a MeterScope does this too.
  void end_loan();
  [[nodiscard]] bool leaves_out(const sqlite3_pcache* cache) const { return cache == left_out_; }
  [[nodiscard]] std::uint64_t held() const { return held_; }
  // Whether memory was refused for lack of stack since start() or begin_statement().
  [[nodiscard]] bool ran_out_of_stack() const { return ran_out_of_stack_; }
  void begin_statement() { ran_out_of_stack_ = false; }

  // The meter in whose scope this thread is; nullptr: none.
  static Meter* in_force();
  // Puts `meter` in force and returns the previous one. For jobs that take turns on one thread.
  static Meter* exchange_in_force(Meter* meter);

  // For the allocator. The mark of what is allocated for this command; 0 is nobody's.
  [[nodiscard]] std::uint32_t mark() const { return mark_; }
  // False: the caller is too far below the MeterScope on the stack. Armed or not.
  bool has_stack();
  // Precondition: armed. False: these bytes may not be had.
  bool take(std::uint64_t bytes);
  void give_back(std::uint64_t bytes) { held_ -= bytes; }
  // What it counts already gets another size, armed or not. False: as take().
  bool resize(std::uint64_t before, std::uint64_t after);
  // The machine had none.
  void resized_back(std::uint64_t after, std::uint64_t before) { held_ = held_ - after + before; }

 private:
  friend class MeterScope;
  bool refuses(std::uint64_t bytes, std::uint64_t beside);
  void poll(bool is_urgent);
  void update_interrupt();

  sqlite3* db_ = nullptr;
  std::uint32_t mark_ = 0;
  std::uint64_t bytes_max_ = 0;
  std::uint64_t held_ = 0;
  std::uint64_t allocations_left_ = UINT64_MAX;
  unsigned allocations_to_look_ = 0;
  bool armed_ = false;
  bool has_interrupted_ = false;
  bool ran_out_of_stack_ = false;
  std::uintptr_t stack_base_ = 0;
  Interruption* interruption_ = nullptr;
  ReadShare* share_ = nullptr;
  sqlite3_pcache* left_out_ = nullptr;
  CacheLoan* loan_ = nullptr;
};

// The scope in which what this thread allocates is the meter's to count, while it is armed.
class MeterScope {
 public:
  explicit MeterScope(Meter& meter);
  ~MeterScope();
  MeterScope(const MeterScope&) = delete;
  MeterScope& operator=(const MeterScope&) = delete;

 private:
  Meter* const before_;
};

// Arms, or disarms, the meter for a scope.
class ArmedScope {
 public:
  ArmedScope(Meter& meter, bool armed) : meter_(meter), before_(meter.is_armed()) {
    meter_.arm(armed);
  }
  ~ArmedScope() { meter_.arm(before_); }
  ArmedScope(const ArmedScope&) = delete;
  ArmedScope& operator=(const ArmedScope&) = delete;

 private:
  Meter& meter_;
  const bool before_;
};

}  // namespace lockstep::sql
