// Streams follows the application's Hrana streams from baton to baton, as its clients see them. It
// knows which requests belong to one transaction, and whether a client can still continue one.
#pragma once

#include <cstdint>
#include <map>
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
  };

  // Call these for every request. They fill in `transaction` and `published`.
  void begin(RequestRecord& request);
  void finish(RequestRecord& request);

  // Null unless a client has received this baton and not sent it yet.
  [[nodiscard]] const Stream* find(const std::string& baton) const;
  // A client is between two requests of a transaction. With `that_writes`, of one that has asked
  // for the writer.
  [[nodiscard]] bool has_idle_transaction(bool that_writes) const;

 private:
  std::map<std::string, Stream> idle_;    // By baton. The oldest are dropped.
  std::map<std::uint64_t, Stream> busy_;  // By the ID of the open request.
};

}  // namespace lockstep::sim
