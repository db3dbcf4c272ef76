// Meter: the memory that SQLite holds and the allocations it makes for one command, counted so that
// every replica counts alike. Counted is what is asked for between arm(true) and arm(false), by the
// lane in whose scope the meter is, but for the pages of the main file's cache: which of them are
// in memory is one machine's history, as is all that was allocated before. A connection without
// lookaside counts exactly; with it, less.
//
// A request beyond a bound gets no memory, without the machine being asked (sql/limits/memory.h).
#pragma once

#include <cstdint>

struct sqlite3_pcache;

namespace lockstep::sql {

class Interruption;
class ReadShare;
class WriteShare;

class Meter {
 public:
  // About as many take as long as an allocation. A constant of the format.
  static constexpr std::uint64_t kComparisonsPerAllocation = 8;
  static constexpr std::uint64_t kAnyNumber = ~std::uint64_t{0};

  // SQLite gets no memory further down the stack than this, which ends any recursion that
  // allocates: chains of views, common table expressions, triggers and full-text content tables.
  // It is more than the whole stack of release 0.1.0, whose log entries must still run. The rest of
  // sql::kStackBytes is for recursion that does not allocate (sql/util/nesting.h).
  static constexpr std::uint64_t kStackBytesMax = 10u << 20;

  Meter();
  Meter(const Meter&) = delete;
  Meter& operator=(const Meter&) = delete;

  // Holds nothing any more. From here on at most `bytes_max` may be held at a time.
  void start(std::uint64_t bytes_max);
  void arm(bool armed) { armed_ = armed; }
  [[nodiscard]] bool is_armed() const { return armed_; }
  // While armed, these many allocations, if not any number, may still be made;
  // kComparisonsPerAllocation of a statement's parts count as one (sqlite3_work.h).
  void allow(std::uint64_t allocations);
  [[nodiscard]] std::uint64_t allocations_left();
  // Asked now and then, while armed, whether a query is to end: it then gets no memory.
  void watch(Interruption* interruption) { interruption_ = interruption; }
  // Asked, while armed, whether so much may be held; null: nobody is.
  void draw_on(ReadShare* share) { share_ = share; }
  [[nodiscard]] bool is_of_read() const { return share_ != nullptr; }
  // Told, while armed, how much is held; null: nobody is.
  void report_to(WriteShare* share) { write_share_ = share; }
  // Its pages are not counted.
  void leave_out(const sqlite3_pcache* cache) { left_out_ = cache; }
  [[nodiscard]] bool leaves_out(const sqlite3_pcache* cache) const { return cache == left_out_; }
  [[nodiscard]] std::uint64_t held() const { return held_; }
  // A lower bound than kStackBytesMax, in force while the meter is armed.
  void limit_stack(std::uint64_t bytes) { armed_stack_bytes_max_ = bytes; }
  // Whether memory was refused for lack of stack since start() or begin_statement().
  [[nodiscard]] bool ran_out_of_stack() const { return ran_out_of_stack_; }
  void begin_statement() { ran_out_of_stack_ = false; }

  // The meter in whose scope this thread is; nullptr: none.
  static Meter* in_force();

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
  void count_comparisons();

  std::uint32_t mark_ = 0;
  std::uint64_t bytes_max_ = 0;
  std::uint64_t held_ = 0;
  std::uint64_t allocations_left_ = kAnyNumber;
  std::uint64_t comparisons_ = 0;  // that were counted
  unsigned allocations_to_look_ = 0;
  bool armed_ = false;
  bool ran_out_of_stack_ = false;
  std::uintptr_t stack_base_ = 0;
  std::uint64_t armed_stack_bytes_max_ = kStackBytesMax;
  Interruption* interruption_ = nullptr;
  ReadShare* share_ = nullptr;
  WriteShare* write_share_ = nullptr;
  const sqlite3_pcache* left_out_ = nullptr;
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
