// ConnectionState follows the PRAGMAs and the counters that a client of the claim drill must have,
// and reads them back. They must outlast every claim and repeat.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/stream/stream.h"
#include "sim/features/claims/ledger.h"

namespace lockstep::sim::claims {

class ConnectionState {
 public:
  void note_setting(const std::string& pragma, std::int64_t value) { pragmas_[pragma] = value; }
  // The operation has succeeded, and has its result.
  void note_success(const Operation& operation);
  // A failed transaction may take the counters with it.
  void forget_counters() { counters_.reset(); }
  // Runs on the client's thread, outside a transaction. Returns what is wrong, or "". Only several
  // faults may make the client refuse the counters of a connection whose transactions committed.
  std::string read_back(client::Stream& stream, bool may_refuse_counters);

 private:
  std::map<std::string, std::int64_t> pragmas_;
  std::optional<client::Counters> counters_ = client::Counters{};
};

}  // namespace lockstep::sim::claims
