// StreamReplay: runs the transactions of one stream on plain SQLite, each on a state of the log
// that the caller chooses, and compares the results with what the client saw.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/features/transactions/oracles/seen_keys.h"
#include "sim/features/transactions/oracles/transaction.h"
#include "sim/features/transactions/oracles/workload_log.h"

namespace lockstep::sim::hrana {

// The workload's database after each of its commits. State 0 is empty.
struct States {
  States();

  std::deque<std::string> files;
  PlainSession staging{false};
  // The committed rowids of the table with AUTOINCREMENT, including those of deleted rows.
  std::set<std::int64_t> autoincrement_keys;

  [[nodiscard]] std::size_t newest() const { return files.size() - 1; }
};

class StreamReplay {
 public:
  // `states` outlives it.
  StreamReplay(States& states, bool foreign_keys) : states_(states), session_(foreign_keys) {}

  // Continues with the PRAGMAs of another stream, and with its last rowid unless `forgets_rowid`.
  void inherit(const StreamReplay& other, bool forgets_rowid);
  [[nodiscard]] const PlainSession& session() const { return session_; }

  // The functions that return a string return the first difference, or "" if there is none.

  // Runs the first `count` events of a transaction that has no log entry. It leaves no change.
  std::string try_at(std::size_t state, const Transaction& transaction, std::size_t count,
                     std::span<const Stamped> entry = {});
  // How many events matched before the last difference.
  [[nodiscard]] std::size_t reached() const { return reached_; }
  // Applies the lasting effects of a transaction that could not be replayed.
  void skip(const Transaction& transaction);

  // An entry is begin_entry(), then its transactions or statements, then end_entry().
  void begin_entry();
  std::string run(const Transaction& transaction, std::span<const Stamped> entry);
  void run_unseen(const Stamped& stamped);
  // Adds the new state. Returns false if a transaction is still open.
  bool end_entry();
  // What was wrong with a rowid that the leader has reported, or "".
  std::string take_key_objection() { return std::exchange(key_objection_, {}); }
  // Whether a statement since begin_entry() got another rowid than SQLite's own.
  [[nodiscard]] bool has_used_reported_key() const { return has_used_reported_key_; }

 private:
  void load(std::size_t state);
  void forget_counters();
  std::string run_events(const Transaction& transaction, std::size_t count,
                         std::span<const Stamped> entry);
  Outcome run_write(const Transaction& transaction, const Event& event,
                    std::span<const Stamped> entry, SeenKeys& seen);
  Outcome run_stamped(const Statement& statement, const Stamped& stamped);
  void check_autoincrement();
  [[nodiscard]] std::string compare(const Event& event, Outcome expected) const;

  States& states_;
  PlainSession session_;
  std::optional<std::size_t> loaded_;
  std::size_t reached_ = 0;
  // A transaction without an entry may have matched on another state than the one it really saw,
  // so after its writes changes() and total_changes() are unknown.
  bool knows_counters_ = true;
  bool has_used_reported_key_ = false;
  std::string key_objection_;
  std::set<std::int64_t> autoincrement_before_;  // The rowids of that table before the entry.
};

}  // namespace lockstep::sim::hrana
