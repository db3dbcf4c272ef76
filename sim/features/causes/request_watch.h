// RequestWatch sees every request that reaches a node, whichever client has sent it. It enters the
// requests of operators in the ledger of causes. It follows batons and idempotency keys, so that it
// knows since when an error can have arisen, and has each error of a response to SQL judged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "sim/features/causes/error_judge.h"
#include "sim/features/causes/limit_watch.h"
#include "sim/world/client_link.h"

namespace lockstep::sim {

// Returns what a request of an operator does to the cluster, or nullopt for any other request.
[[nodiscard]] std::optional<CauseKind> cause_of_operator(std::string_view method,
                                                         std::string_view target);

class RequestWatch {
 public:
  explicit RequestWatch(World& world);

  // For ClientLink::watch_arrival.
  ClientLink::Witness arrive(std::size_t node, const api::Request& request);

 private:
  // What has happened to a stream, or to the requests with one idempotency key.
  struct Past {
    TimePoint since;  // No error can come from anything earlier.
    TimePoint last_arrival;
    NodeSet nodes = {};
    std::map<CauseKind, TimePoint> causes = {};  // With the latest time of each.
  };
  // With users, a baton is valid only for the user that a node has taken its recipient for.
  struct Sender {
    std::uint64_t login = 0;  // The hash of the header `authorization`.
    std::size_t node = 0;

    bool operator==(const Sender&) const = default;
  };
  struct Use {
    std::shared_ptr<Past> past;
    bool is_spent = false;  // A request has had this baton or key.
    Sender recipient = {};  // Of a baton.
  };
  using Uses = std::map<std::uint64_t, Use>;  // By the hash of a baton or key.
  struct Arrival {
    TimePoint time;
    std::shared_ptr<Past> stream;  // Each request outside Hrana has a stream of its own.
    std::shared_ptr<Past> key;     // Null without a key.
    std::shared_ptr<const sql::Demand> demand;
    Sender sender;
    bool may_be_other_user = false;
    LimitWatch::RequestId id = 0;
    std::optional<Duration> timeout;
    std::size_t committed = 0;         // The length of the committed log.
    bool follows_transaction = false;  // Some transaction may have been open.
    bool is_queued = false;
    bool is_hrana = false;
    bool continues_transaction = false;
    bool closes_stream = false;
  };

  ClientLink::Witness watch_operator(std::size_t node, const api::Request& request);
  [[nodiscard]] std::shared_ptr<Past> new_past() const;
  [[nodiscard]] bool may_be_other_user(std::string_view baton, Sender sender) const;
  std::shared_ptr<Past> stream_of(std::string_view baton);
  std::shared_ptr<Past> spend(Use& use) const;
  void respond(const Arrival& arrival, const api::Response& response);
  void judge(const Arrival& arrival, ErrorKind kind, std::string_view message);
  void forget_old_uses();

  World& world_;
  ErrorJudge& judge_;
  LimitWatch& limits_;
  Uses batons_;
  Uses keys_;
  TimePoint next_forgetting_;
};

}  // namespace lockstep::sim
