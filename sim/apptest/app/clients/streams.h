// Streams follows the application's Hrana streams from baton to baton, as its clients see them. It
// knows which requests belong to one transaction, and whether a client can still continue one. A
// transaction that a claim moves to another stream stays the same transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

class Streams {
 public:
  struct Stream {
    ClientId client = 0;
    std::uint64_t last_request = 0;
    std::uint64_t transaction = 0;  // The ID of the request that began it, or 0 outside of one.
    bool has_writer = false;
    TableNames changed = {};  // By that transaction.

    std::string ticket = {};       // The latest one that the client has got.
    std::uint64_t answered = 0;    // Requests that have executed statements of the transaction.
    std::uint64_t unanswered = 0;  // RequestRecord::content of the last one without a response.
    std::optional<std::uint64_t> to_repeat = {};  // During a claim: the rest of `answered`.
  };

  // Fills in `is_claim`, and takes the place of a claim away.
  void describe(RequestRecord& request) const;
  // Call these for every request. They fill in `transaction` and `published`.
  void begin(RequestRecord& request);
  void finish(RequestRecord& request);

  // Null unless a client has received this baton and not sent it yet.
  [[nodiscard]] const Stream* find(const std::string& baton) const;
  // The stream that the request continues or claims, or null.
  [[nodiscard]] const Stream* find_for(const RequestRecord& request) const;
  // A client is between two requests of a transaction. With `that_writes`, of one that has asked
  // for the writer.
  [[nodiscard]] bool has_idle_transaction(bool that_writes) const;

 private:
  Stream take_stream(const RequestRecord& request);

  std::map<std::string, Stream> idle_;    // By baton. The oldest are dropped.
  std::map<std::uint64_t, Stream> busy_;  // By the ID of the open request.
  // Those with a ticket whose last request has failed, by its baton. The oldest are dropped.
  std::map<std::string, Stream> claimable_;
};

}  // namespace lockstep::sim
