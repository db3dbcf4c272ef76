#include "sim/apptest/app/clients/client_kind.h"

#include <array>
#include <utility>

#include "api/request/client_options.h"

namespace lockstep::sim {
namespace {

// Lockstep's own clients send a key with every commit, and repeat a request until their timeout.
constexpr std::string_view kRetryAfterTimeout =
    "retry the work, or give the client a longer timeout";
constexpr std::string_view kDetectRepetition =
    "make the transaction detect that it has already run, for example by inserting a unique ID of "
    "the work";
constexpr std::string_view kReadInTransaction =
    "run both queries after an explicit BEGIN, or make them one statement";

// By ClientKind.
constexpr auto kClientPhrases = std::to_array<ClientPhrases>({
    {.retry_transaction = "",
     .retry_request = "retry the request, a write with an Idempotency-Key",
     .retry_write = "send an Idempotency-Key, and retry with that key until there is a result",
     .unknown_outcome = "a timeout",
     .read_together = "send both queries in one request with the parameter `transaction`"},
    {.retry_transaction = "",
     .retry_request = "retry the request, but a write only if it is safe to run twice",
     .retry_write = "use one of Lockstep's own clients, which settle every commit with a key, or "
                    "make the transaction detect that it has already run",
     .unknown_outcome = "a network error or OUTCOME_UNKNOWN",
     .read_together = "run both queries in one batch or transaction"},
    {.retry_transaction =
         ", as run_transaction() and retry_atomic do in Python, and RunTransaction() in Go",
     .retry_request = kRetryAfterTimeout,
     .retry_write = kDetectRepetition,
     .unknown_outcome = "OutcomeUnknownError in Python, ErrOutcomeUnknown in Go, or a timeout",
     .read_together = kReadInTransaction},
    {.retry_transaction = ", as cluster.transaction() and cluster.retry() do",
     .retry_request = kRetryAfterTimeout,
     .retry_write = kDetectRepetition,
     .unknown_outcome = "an error with the code OUTCOME_UNKNOWN, or a timeout",
     .read_together = "run both queries in one batch() or transaction"},
    {.retry_transaction =
         ", after a ROLLBACK, whenever the driver reports SQLITE_BUSY (\"database is locked\")",
     .retry_request = "run the statement again if the driver reports SQLITE_BUSY (\"database is "
                      "locked\")",
     .retry_write = kDetectRepetition,
     .unknown_outcome = "SQLITE_IOERR (\"disk I/O error\")",
     .read_together = kReadInTransaction},
});

}  // namespace

ClientKind client_kind_of(const api::Request& request, bool is_hrana) {
  if (!is_hrana) return ClientKind::http;
  const api::ClientOptions options = api::client_options_of(request);
  if (options.c_api) return ClientKind::python_or_go;
  return options.resume ? ClientKind::typescript : ClientKind::libsql;
}

const ClientPhrases& phrases_for(ClientKind kind) {
  return kClientPhrases.at(std::to_underlying(kind));
}

}  // namespace lockstep::sim
