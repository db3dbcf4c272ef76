// The work `transfer` of lockstep-bench: read one account's balance, and move one unit from it to
// another account, in a transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/connection.h"
#include "bench/hrana.h"
#include "bench/options.h"

namespace lockstep::bench {

// The transfers of one connection. Interactive ones share a Hrana stream, as in a connection pool.
class Transfers {
 public:
  // Returns the first request of transfer `number`. `options` outlives the transfer.
  std::string begin(const Options& options, std::uint64_t number);
  // Returns the next request, or nullopt if `reply` has ended the transfer, with or without
  // success. A transfer that conflicts with another one is rolled back and starts again.
  std::optional<std::string> next(const Reply& reply);

 private:
  const Options* options_ = nullptr;
  std::vector<std::string> statements_;  // As Hrana's JSON.
  std::size_t next_ = 0;
  HranaStream stream_;
};

}  // namespace lockstep::bench
