// The statements of an open transaction, and a hash of all that the caller saw of each request.
//
// A transaction whose stream is lost runs again on a new stream. If every hash is the same, the
// caller would have sent the same statements had it begun then, so it can continue.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "client/stream/counter_state.h"
#include "client/stream/pipeline.h"

namespace lockstep::client {

class Record {
 public:
  struct Entry {
    std::vector<Statement> statements;
    std::uint64_t digest = 0;
  };

  // The connection before the transaction's first request. Its baton holds the PRAGMAs and the
  // counters, and works on every node.
  struct Start {
    std::optional<std::string> baton;
    Pragmas pragmas;
    Pragmas unsent_pragmas;  // The baton lacks these.
    CounterState counters;
  };

  explicit Record(Start start) : start_(std::move(start)) {}

  // Returns false if the transaction can no longer be repeated. The first `skipped` statements are
  // PRAGMAs before the transaction. `rowid` is the last inserted rowid before the request.
  bool add(std::span<const Statement* const> sent, const Reply& reply, std::size_t skipped,
           std::int64_t rowid);
  // The baton of the start is of no use, so a repeat must begin without it.
  void forget_baton();
  // The server has answered a request of the transaction.
  void note_activity(TimePoint now) { active_at_ = now; }

  // The server may have forgotten whether the transaction timed out or was cancelled.
  [[nodiscard]] bool is_stale(TimePoint now) const;
  // Its SQL and arguments exceed the limit (docs/reference/limits.md).
  [[nodiscard]] bool is_too_large() const;
  // No result would show that another transaction has had the lock meanwhile.
  [[nodiscard]] bool has_only_locked() const;
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  [[nodiscard]] const Start& start() const { return start_; }
  // The latest one, or "" if the transaction cannot be claimed.
  [[nodiscard]] const std::string& ticket() const { return ticket_; }

 private:
  void count(const Statement& statement);

  Start start_;
  std::string ticket_;
  std::vector<Entry> entries_;
  // At first this counts the JSON, which is cheap and never too little.
  std::size_t size_ = 0;
  bool has_exact_size_ = false;
  std::size_t described_bytes_ = 0;
  TimePoint active_at_;
};

}  // namespace lockstep::client
