// TransactionAttempts follows the application's interactive transactions for --test-retries. It
// knows which request may be aborted and with which error, and it spares a client's fourth attempt.
// Unlike RetryBudget, it counts conflicts too, and a transaction may have any length.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

class TransactionAttempts {
 public:
  // What the finished requests of an open transaction have done.
  struct Attempt {
    std::string beginning = {};  // Its first statement and that request, as a phrase.
    std::uint64_t shape = 0;     // SqlAccess::work_shape of that statement.
    std::uint64_t requests = 0;
    bool has_read = false;
    bool has_writer = false;
    bool is_exclusive = false;
    bool has_failed = false;

    // Whether another client could make the next write, or in concurrent mode any statement, fail
    // with SQLITE_BUSY_SNAPSHOT.
    [[nodiscard]] bool may_conflict(bool is_concurrent_mode) const;
  };

  // Call this for every finished request.
  void count(const RequestRecord& request);
  // The application's processes have ended.
  void forget_clients();

  // These take a request that is about to be sent, with its `transaction`.
  // Returns null unless it executes a statement of a write transaction that can still commit.
  [[nodiscard]] const Attempt* abortable(const RequestRecord& request) const;
  // Precondition of both: the request is abortable().
  [[nodiscard]] bool may_be_last_attempt(const RequestRecord& request) const;
  [[nodiscard]] StatementPlace place_of(const RequestRecord& request) const;

  // A write transaction had more than one request.
  [[nodiscard]] bool has_write_transaction() const { return has_write_transaction_; }
  // A transaction began again after an abort or a conflict, which no driver hides.
  [[nodiscard]] bool has_retry() const { return has_retry_; }

 private:
  struct Failures {
    unsigned count = 0;
    bool has_reached_application = false;
  };

  void add_statements(const RequestRecord& request, Attempt& attempt);
  // The sum over all clients, because a retry can be taken for another client's.
  [[nodiscard]] Failures failures_of(std::uint64_t shape) const;

  // Both of these maps drop their first entry beyond 1,024.
  std::map<std::uint64_t, Attempt> open_;  // By RequestRecord::transaction.
  // By shape and client, since that client last finished such a transaction. Shape 0 counts all.
  std::map<std::pair<std::uint64_t, ClientId>, Failures> failures_;
  std::map<ClientId, std::uint64_t> finished_;  // Write transactions that ended without a failure.
  bool has_write_transaction_ = false;
  bool has_retry_ = false;
};

}  // namespace lockstep::sim
