// Runs several writes as one transaction in one request, and reports which of them failed. The
// request has an idempotency key, so it commits once through a failover.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace lockstep::shell {

class Session;

struct TransactionOutcome {
  // Errc::unknown means that the transaction may have committed. After other errors it has not.
  Status status;
  bool is_sql_error = false;
  std::optional<std::size_t> failed_statement;  // The index is set if it could be determined.
};

// `foreign_keys` says whether to enforce foreign keys; without a value the cluster's setting holds.
TransactionOutcome run_transaction(Session& session, const std::vector<std::string>& statements,
                                   std::optional<bool> foreign_keys);

}  // namespace lockstep::shell
