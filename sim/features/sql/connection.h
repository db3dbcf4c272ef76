// Connection carries the requests of one client of the generated programs. It chooses a node, sends
// a request with a key again, and keeps the client's position for session reads.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "sim/clients/hrana/options.h"
#include "sim/features/transactions/client_position.h"
#include "sim/world/world.h"

namespace lockstep::sim::generated {

class Connection {
 public:
  struct Delivery {
    Exchange exchange = {};    // Of the last attempt.
    bool is_repeated = false;  // An earlier attempt may have taken effect, or may still do so.
    LogIndex oldest = {};      // The request's reads must have seen all commits up to this index.
    LogIndex newest = {};      // The response shows nothing later.
    TimePoint received = {};
    // The client has got its first position, although nothing was committed meanwhile.
    bool claims_linearizable_read = false;
  };
  using Done = std::function<void(const Delivery&)>;

  Connection(World& world, Rng rng) : world_(world), rng_(rng) {}

  // Precondition: the previous request is done.
  // With the `options` of a Hrana request, the headers of each response are checked against them.
  void send(api::Request request, bool has_session_reads, Done done,
            std::optional<hrana::Options> options = {});
  // The next request goes to this node, or to another one than the last request did.
  void use_node(std::size_t node) { chosen_ = node; }
  void change_node() { avoided_ = node_; }
  // The index of the last commit in the cluster, which no real client knows.
  [[nodiscard]] LogIndex committed() const {
    return LogIndex{world_.raft_oracle().committed().size()};
  }

 private:
  void add_position();
  void aim_repeat_at_follower();
  std::size_t draw_node();
  void attempt(unsigned attempts_left);
  [[nodiscard]] bool has_damaged_database() const;
  void receive(Exchange exchange, unsigned attempts_left);
  void take_position();

  World& world_;
  Rng rng_;
  hrana::ClientPosition position_;
  std::size_t node_ = 0;
  std::optional<std::size_t> chosen_;
  std::optional<std::size_t> avoided_;
  // These belong to the request in progress.
  api::Request request_;
  std::optional<hrana::Options> options_;
  bool has_session_reads_ = false;
  bool loses_response_ = false;  // That of the first attempt.
  Delivery delivery_;
  Done done_;
};

}  // namespace lockstep::sim::generated
