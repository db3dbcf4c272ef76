// What the lanes of one database share besides SQLite's own locks: whose turn it is with the
// writer, which file may be changed how, and whether a query is to end. With vfs_locks.h
// the only mutexes below host/.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "base/time.h"
#include "sql/util/vfs_locks.h"

namespace lockstep::sql {

// Holds the writer between two batches. Whoever waits gets it next: a writer that takes batch after
// batch cannot keep a checkpoint waiting.
class WriterGate {
 private:
  friend class GateHold;
  LaneMutex turnstile_;
  LaneMutex gate_;
};

// Has the gate from its making until release() or its end. Waits; not reentrant.
class GateHold {
 public:
  explicit GateHold(WriterGate& gate);
  void release();

 private:
  std::unique_lock<LaneMutex> lock_;
};

// The guard of durable state: SQLite may write the main file only inside a checkpoint of ours, and
// may restart the WAL only while the durable manifest needs none of its frames. Any lane.
class StateGuard {
 public:
  // From here on the main file may be written, or no more.
  void open_main(bool open);
  [[nodiscard]] bool main_is_open();
  // The WAL must keep its first `frames` frames; 0: it may start again.
  void protect_wal(std::uint64_t frames);
  // The same for the frames of the manifest that a start has found.
  void protect_recovered_wal(std::uint64_t frames);
  // The applier asks this when the main file has every frame.
  [[nodiscard]] bool admits_wal_restart();

 private:
  Lock lock_;
  bool main_open_ = false;
  std::uint64_t protected_frames_ = 0;
  bool is_from_start_ = false;  // No manifest has been stored since the start.
};

// Whether an answer is still wanted: a client that goes away ends what was done for it alone. Any
// lane, any turn.
class Demand {
 public:
  void end() { ended_ = true; }
  [[nodiscard]] bool has_ended() const { return ended_; }

 private:
  SharedWord<bool> ended_ = false;
};

// Ends a query from another lane, and the one after it only if that is what is asked for; or once
// its time is up, or nobody wants its answer. A lane has no clock: the turns tell the time, and
// that of a query begins when it is told the first time, so it never ends too early.
class Interruption {
 public:
  // The reader's lane: a query begins that may take so long (zero: as long as it likes), as long as
  // there is a demand (null: whatever comes); it ends.
  void begin(Duration timeout, Demand* demand);
  void end();
  // Likewise. Is it to end? For one that was asked for, or because it is late?
  [[nodiscard]] bool must_end() const { return asked() || late_ || put_off_; }
  [[nodiscard]] bool asked() const {
    return asked_ || for_good_ || (demand_ != nullptr && demand_->has_ended());
  }
  [[nodiscard]] bool is_late() const { return late_; }
  // Or because it is to run at another time?
  [[nodiscard]] bool is_put_off() const { return put_off_; }
  // Any lane. Without a query under way nothing happens.
  void ask();
  // Likewise. False: there is no query under way, or its answer has begun to go out.
  bool put_off();
  // The reader's lane: it is not to be put off any more. False: it already is.
  bool keep();
  // Likewise: it waits for its client, whose time is not the query's; or does no more.
  void wait(bool waits);
  // Any lane. Whatever is under way and whatever comes is to end.
  void ask_for_good();
  // Any turn.
  void tell_time(TimePoint now);

 private:
  Lock lock_;  // for every change; the reader's lane looks without it
  bool running_ = false;
  SharedWord<bool> asked_ = false;
  SharedWord<bool> for_good_ = false;
  SharedWord<bool> late_ = false;
  SharedWord<bool> put_off_ = false;
  bool kept_ = false;
  bool waits_ = false;
  Demand* demand_ = nullptr;
  Duration timeout_{};
  std::optional<TimePoint> deadline_;
  TimePoint told_{};  // last
};

}  // namespace lockstep::sql
