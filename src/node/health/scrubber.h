// Scrubber: reads everything in the data folder once in a while, whether anybody asks for it or
// not. What is never read may rot unseen, on one replica after the other, until no whole copy is
// left. It reads in small steps, on a lane that gives way to all others, spread over the time that
// it has.
//
// What it finds is mended as soon as may be: term and vote, manifest and checksums from memory; a
// batch of the log by a snapshot behind which the log needs it no more; a page of the database as
// if a read had met it, from another node (node/health/repair.h). But a page that nobody reads can
// wait until the others can do without this node, and a cluster of one only says what is wrong. So
// does any node of a file that is gone.
//
// Turns.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/rng.h"
#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/consensus/consensus.h"
#include "sql/database.h"
#include "storage/log/log_map.h"

namespace lockstep::node {

class Scrubber {
 public:
  struct Listener {
    std::function<bool()> may_work;      // the storage is in use still
    std::function<bool()> may_leave;     // the others can do without this node, and mend it
    std::function<void(Error)> damaged;  // this node leaves, for its database to be mended
    std::function<void()> forget_log;    // a snapshot, behind which the log keeps nothing
    std::function<void(Error)> failed;   // final
  };

  // Everything is read once in an `interval`; zero: never.
  Scrubber(env::Env env, Duration interval, Rng rng, Consensus& consensus, storage::RaftLog& log,
           storage::VoteFile& vote, sql::Database& database, Listener listener);
  void start();
  [[nodiscard]] const ScrubStatus& status() const { return status_; }

 private:
  enum class Part : std::uint8_t { none, folder, vote, sums, pages, log };
  void look();
  void begin();
  void step();
  void find_files();
  void mend_vote();
  void mend_sums();
  void read_pages();
  void find_batches();
  void read_batches(std::vector<storage::BatchPlace> places);
  void recheck(const storage::BatchPlace& place);
  void done(std::uint64_t bytes, bool part_is_over);
  void found(const std::string& what);
  [[nodiscard]] std::uint64_t bytes_due() const;

  env::Env env_;
  const Duration interval_;
  Consensus& consensus_;
  storage::RaftLog& log_;
  storage::VoteFile& vote_;
  sql::Database& database_;
  Listener listener_;
  ScrubStatus status_;
  Part part_ = Part::none;
  std::uint64_t at_ = 0;  // in the part: the next block of checksums, page, or entry
  bool working_ = false;  // a job is under way
  TimePoint begin_at_;    // the next pass
  TimePoint began_at_;
  std::optional<Error> damage_;  // of the database
  Ticker watcher_;
  Ticker worker_;  // during a pass
  Lifeline life_;
};

}  // namespace lockstep::node
