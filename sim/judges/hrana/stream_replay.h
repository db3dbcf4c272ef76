// StreamReplay: runs the transactions of one stream on plain SQLite, each on a state of the log
// that the caller chooses, and compares the results with what the client saw.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <string>

#include "sim/judges/hrana/plain_session.h"
#include "sim/judges/hrana/transcript.h"
#include "sim/judges/hrana/workload_log.h"

namespace lockstep::sim::hrana {

// The workload's database after each of its commits. State 0 is empty.
struct States {
  States();

  std::deque<std::string> files;
  PlainSession staging{false};

  [[nodiscard]] std::size_t newest() const { return files.size() - 1; }
};

class StreamReplay {
 public:
  // `states` outlives it.
  StreamReplay(States& states, bool foreign_keys) : states_(states), session_(foreign_keys) {}

  // The functions that return a string return the first difference, or "" if there is none.

  // Runs the first `count` events of a transaction that has no log entry. It leaves no change.
  std::string try_at(std::size_t state, const Transaction& transaction, std::size_t count,
                     std::span<const Stamped> entry = {});
  // How many events matched before the last difference.
  [[nodiscard]] std::size_t reached() const { return reached_; }
  // All that the first `count` events return, including what the client did not see.
  std::string results_at(std::size_t state, const Transaction& transaction, std::size_t count);
  // Applies the lasting effects of a transaction that could not be replayed.
  void skip(const Transaction& transaction);

  // An entry is begin_entry(), then its transactions or statements, then end_entry().
  void begin_entry() { load(states_.newest()); }
  std::string run(const Transaction& transaction, std::span<const Stamped> entry);
  void run_unseen(const Stamped& stamped);
  // Adds the new state. Returns false if a transaction is still open.
  bool end_entry();

 private:
  void load(std::size_t state);
  void forget_counters();
  std::string run_events(const Transaction& transaction, std::size_t count,
                         std::span<const Stamped> entry);
  [[nodiscard]] std::string compare(const Event& event, Outcome expected) const;

  States& states_;
  PlainSession session_;
  std::optional<std::size_t> loaded_;
  std::size_t reached_ = 0;
  // A transaction without an entry may have matched on another state than the one it really saw,
  // so after its writes changes() and total_changes() are unknown.
  bool knows_counters_ = true;
};

}  // namespace lockstep::sim::hrana
