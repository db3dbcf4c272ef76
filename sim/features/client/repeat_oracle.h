// RepeatOracle reads the requests of one connection of the real client, and checks when it repeats
// or claims a transaction. It must do so after the loss of its stream, except in the cases of
// docs/reference/failed-transactions.md#when-a-client-cannot-repeat-it, and in those it must not.
// A statement that begins a transaction or has none must be tried until the call's timeout.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/stream/stream.h"
#include "sim/features/client/messages.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

class RepeatOracle {
 public:
  explicit RepeatOracle(World& world) : world_(world) {}

  // `last_success` is when the last request was sent that ran statements without an error.
  void begin_call(const client::Stream& stream, TimePoint last_success);
  void note_request(const client::Request& request);
  void note_failure() { call_.owes_repeat = false; }
  void note_response(const client::Request& request, const SeenResponse& response);
  // The open transaction must not be repeated from now on. `reason` is a literal.
  void forbid(std::string_view reason) { transaction_.obstacle = reason; }
  // The client had to keep trying for `timeout`.
  void end_call(const client::Outcome& outcome, Duration timeout);

  // When the latest call began, or the transaction that it has continued.
  [[nodiscard]] TimePoint work_began() const {
    return call_.continues_transaction ? transaction_.began : call_.began;
  }
  // The number of times that the client has begun to repeat or claim a transaction.
  [[nodiscard]] std::uint64_t repeats() const { return repeats_; }
  // The latest transaction has gone on in an accepted claim, and has not been rolled back.
  [[nodiscard]] bool is_claimed() const { return transaction_.is_claimed; }

 private:
  struct Transaction {
    TimePoint began = {};
    std::string_view obstacle = {};  // Why it must not be repeated.
    bool may_be_unrepeatable = false;
    bool has_statement = false;  // Besides the one that has begun it.
    bool is_claimed = false;
  };
  struct Call {
    TimePoint began = {};
    TimePoint earlier_success = {};
    bool continues_transaction = false;
    bool must_persist = false;  // Only its timeout lets it fail without effect.
    bool had_objects = false;   // The stream had TEMP objects when the call began.
    bool has_repeated = false;
    bool has_failed_commit = false;
    bool owes_repeat = false;  // A response has reported the loss of the stream.
  };

  [[nodiscard]] bool owes_repeat() const;
  void expect_repeatable(std::string_view action);

  World& world_;
  Transaction transaction_;
  Call call_;
  std::uint64_t repeats_ = 0;
};

}  // namespace lockstep::sim::real_client
