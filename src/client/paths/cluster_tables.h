// Asks whether a cluster has tables, and drops them all. It has a stream of its own, so it neither
// sees nor affects a transaction of the program. Calls block.
#pragma once

#include <expected>
#include <functional>
#include <string>

#include "client/stream/stream.h"

namespace lockstep::client {

class ClusterTables {
 public:
  using Warn = std::function<void(const std::string&)>;

  // `ready_id` is an earlier value of ready_id(), or "". `warn` is called at most once, after two
  // seconds without an answer. `cluster` outlives this object.
  ClusterTables(Cluster& cluster, CallOptions options, std::string ready_id, Warn warn);

  // The answer is linearizable, and views count as tables. A cluster that still loads the backup of
  // -auto-restore reads as empty, so the call waits for that.
  std::expected<bool, Outcome> exist();
  // Drops all tables and views, and zeroes user_version and application_id, in one transaction.
  // None of the program's handlers runs meanwhile, so the caller may hold a lock.
  Outcome drop_all();

  [[nodiscard]] Duration timeout() const { return options_.timeout; }
  // The ID of a cluster that is known to be past its -auto-restore, or "".
  [[nodiscard]] const std::string& ready_id() const { return ready_id_; }

 private:
  std::expected<bool, Outcome> query();
  Outcome wait_until_ready();
  Outcome try_to_drop_all();
  Outcome run_patiently(const Statement& statement, const Stream::Receiver& receiver = {});

  Cluster& cluster_;
  Stream stream_;
  CallOptions options_;
  std::string ready_id_;
  Warn warn_;
};

}  // namespace lockstep::client
