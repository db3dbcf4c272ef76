// The transaction of a Stream, as its caller sees it. It is in exactly one phase, and each phase
// holds only the data that has a meaning in it.
//
//   idle      There is no transaction.
//   deferred  The caller has begun one, and its BEGIN goes with the next request.
//   open      The server has it. While the stream is being replaced, it stays in this phase.
//   failed    It is lost for good, and refuses statements until the caller ends it.
#pragma once

#include <optional>
#include <utility>
#include <variant>

#include "base/check.h"
#include "client/stream/outcome.h"
#include "client/stream/record.h"
#include "client/stream/statement.h"

namespace lockstep::client {

class TransactionState {
 public:
  [[nodiscard]] bool is_idle() const { return std::holds_alternative<Idle>(phase_); }
  [[nodiscard]] bool is_open() const { return std::holds_alternative<Open>(phase_); }
  // These return null in all other phases. A change of phase invalidates the result.
  [[nodiscard]] const Statement* unsent_begin() const {
    const auto* const deferred = std::get_if<Deferred>(&phase_);
    return deferred != nullptr ? &deferred->begin : nullptr;
  }
  [[nodiscard]] const Outcome* failure() const {
    const auto* const failed = std::get_if<Failed>(&phase_);
    return failed != nullptr ? &failed->outcome : nullptr;
  }
  // It is null unless the transaction is open and can be repeated.
  [[nodiscard]] Record* record() {
    auto* const open = std::get_if<Open>(&phase_);
    return open != nullptr && open->record ? &*open->record : nullptr;
  }
  // It is open, and has outgrown its record.
  [[nodiscard]] bool is_too_large() const {
    const auto* const open = std::get_if<Open>(&phase_);
    return open != nullptr && open->is_too_large;
  }
  // It is open, and a RELEASE may commit it.
  [[nodiscard]] bool began_with_savepoint() const {
    const auto* const open = std::get_if<Open>(&phase_);
    return open != nullptr && open->began_with_savepoint;
  }
  // A request has used the writer since reset(). That includes attempts to open the transaction.
  [[nodiscard]] bool uses_writer() const { return uses_writer_; }

  void defer(Statement begin) {
    CHECK(is_idle());
    reset();
    phase_ = Deferred{std::move(begin)};
  }
  // A reply has shown that the server has the transaction.
  void open(Record record, bool began_with_savepoint) {
    CHECK(failure() == nullptr);
    phase_ = Open{std::move(record), began_with_savepoint};
  }
  void fail(Outcome outcome) {
    CHECK(!outcome);
    phase_ = Failed{std::move(outcome)};
  }
  // Makes it idle.
  void reset() {
    phase_ = Idle{};
    uses_writer_ = false;
  }
  // The transaction can no longer be repeated.
  void drop_record() {
    auto* const open = std::get_if<Open>(&phase_);
    if (open == nullptr || !open->record) return;
    open->is_too_large = open->record->is_too_large();
    open->record.reset();
  }
  void note_writer() { uses_writer_ = true; }

 private:
  struct Idle {};
  struct Deferred {
    Statement begin;
  };
  struct Open {
    std::optional<Record> record;
    bool began_with_savepoint;
    bool is_too_large = false;
  };
  struct Failed {
    Outcome outcome;
  };

  std::variant<Idle, Deferred, Open, Failed> phase_;
  bool uses_writer_ = false;
};

}  // namespace lockstep::client
