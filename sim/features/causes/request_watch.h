// RequestWatch sees every request that reaches a node, whichever client has sent it. It enters the
// requests of operators in the ledger of causes. It follows batons and idempotency keys, so that it
// knows since when an error can have arisen, and has each error of a response to SQL judged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>

#include "sim/features/causes/error_judge.h"
#include "sim/world/client_link.h"

namespace lockstep::sim {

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
  struct Use {
    std::shared_ptr<Past> past;
    bool is_spent = false;  // A request has had this baton or key.
  };
  using Uses = std::map<std::uint64_t, Use>;  // By the hash of a baton or key.
  struct Arrival {
    TimePoint time;
    std::shared_ptr<Past> stream;  // Each request outside Hrana has a stream of its own.
    std::shared_ptr<Past> key;     // Null without a key.
    std::shared_ptr<const sql::Demand> demand;
    bool is_hrana = false;
    bool closes_stream = false;
  };

  ClientLink::Witness watch_operator(std::string_view path, const api::Request& request);
  [[nodiscard]] std::shared_ptr<Past> new_past() const;
  std::shared_ptr<Past> stream_of(std::string_view baton);
  std::shared_ptr<Past> spend(Use& use) const;
  void respond(const Arrival& arrival, const api::Response& response);
  void judge(const Arrival& arrival, ErrorKind kind, std::string_view message);
  void forget_old_uses();

  World& world_;
  ErrorJudge& judge_;
  Uses batons_;
  Uses keys_;
  TimePoint next_forgetting_;
};

}  // namespace lockstep::sim
