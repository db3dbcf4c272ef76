// DnsDiscovery finds the cluster through DNS (-disco-mode dns and dns-srv). DNS answers can be
// late, partial, stale or foreign, so they only say whom to ask. The node asks every listed address
// what it stores, and decides from the replies:
//
//   - A new node joins a cluster when a majority of that cluster's voters is listed. A stale record
//     that leads to one node of another cluster is thus not followed.
//   - A new node takes part in a bootstrap only when every listed address replies and none belongs
//     to a cluster. The initial members are the -bootstrap-expect new voters with the lowest IDs.
//     Founding makes them agree, and a node bootstraps only once, so two clusters cannot share one.
//   - A member that hears no leader contacts the listed addresses, because the others may have
//   moved.
//
// docs/internals/membership.md states the guarantee. Event-loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/discovery.h"
#include "env/env.h"
#include "node/common/name_poller.h"
#include "node/common/options.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/membership/founding.h"
#include "node/membership/joiner.h"
#include "wire/frames.h"

namespace lockstep::node {

class DnsDiscovery {
 public:
  // `options.names` is not null. `nonce` tells this run's requests from all others.
  DnsDiscovery(env::Env env, const NodeOptions& options, std::uint64_t nonce, Consensus& consensus,
               Founding& founding, Joiner& joiner);

  void start();
  // A request came back to its sender, so one of the listed addresses is this node's own.
  void on_own_request(const wire::FoundAsk& request);
  // Returns false if the reply is for a request that this object did not send.
  bool on_reply(const Joiner::Sender& from, const wire::FoundReply& reply);

 private:
  struct Reply {
    std::uint64_t request = 0;
    TimePoint at;
    NodeId id;
    std::string address;  // The advertised address, which may differ from the listed one.
    ClusterId cluster;
    wire::FoundReply::Stage stage{};
    raft::Membership members;
  };
  struct Peer {
    TimePoint listed_at;   // The time of the last answer that contained the address.
    bool is_self = false;  // A request to the address has reached this node.
    std::optional<Reply> reply = {};
  };
  // The listed nodes that belong to one cluster.
  struct Cluster {
    std::vector<std::string> addresses;
    std::set<NodeId> ids;
    bool has_listed_majority = false;
  };

  void tick();
  void on_lookup(const env::NameService::Addresses& answer);
  void forget_unlisted();
  void send_requests();
  [[nodiscard]] Peer* peer_of(std::uint64_t request);
  [[nodiscard]] bool is_self(const std::string& address, const Peer& peer) const;
  // The peer's reply, or null if it has not replied recently.
  [[nodiscard]] const Reply* recent_reply(const Peer& peer) const;
  [[nodiscard]] std::map<ClusterId, Cluster> listed_clusters() const;

  void contact_members();
  // Returns an error that says why this node cannot join yet.
  Status join(const std::map<ClusterId, Cluster>& clusters);
  // Returns the other initial members by ID, or an error that says why there is no bootstrap yet.
  [[nodiscard]] Result<std::map<NodeId, std::string>> choose_founders() const;
  [[nodiscard]] Status check_all_replied() const;
  Status bootstrap();

  env::Env env_;
  const NodeOptions& options_;
  Consensus& consensus_;
  Founding& founding_;
  Joiner& joiner_;
  std::uint64_t next_request_;
  const TimePoint started_at_;
  std::string lookup_problem_ = "the DNS lookup has not finished";
  std::map<std::string, Peer> peers_;              // By listed address. The size is bounded.
  std::map<std::uint64_t, std::string> requests_;  // The addresses of the newest requests.
  std::optional<std::map<NodeId, std::string>> founders_;
  TimePoint propose_at_{};
  // The only cluster that DNS has led to since `sole_since_`, or nil.
  ClusterId sole_cluster_;
  TimePoint sole_since_{};
  bool warned_of_foreign_ = false;
  NamePoller poller_;
  Ticker ticker_;
};

}  // namespace lockstep::node
