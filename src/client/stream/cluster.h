// The configured addresses, which of them to use, and which cluster they must lead to. The streams
// of a process share one Cluster, on any threads. Creating it sends no request.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "client/stream/endpoint.h"
#include "client/stream/identity.h"

namespace lockstep::client {

// Returns a POST to /v3/pipeline. With a `cluster_id`, a node of another cluster runs nothing.
Request pipeline_request(std::string body, const std::string& cluster_id);

class Cluster {
 public:
  // `platform` outlives it.
  explicit Cluster(ClusterOptions options, Platform& platform = system_platform());
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // The cluster's ID, or "" until a node has reported it.
  [[nodiscard]] std::string id() const;
  [[nodiscard]] Platform& platform() const { return platform_; }

  // The other functions are for Call. A node is named by the index of its address.
  [[nodiscard]] std::size_t size() const { return members_.size(); }
  [[nodiscard]] Endpoint& endpoint(std::size_t node) { return members_[node].endpoint; }
  // Returns `wanted`, or else the leader if it is listed and responds, or else another node. With
  // `prefers_first`, the first listed node that knows a leader takes the leader's place. The errors
  // are those of Identity::elect() and Identity::review().
  Result<std::size_t> choose(std::optional<std::size_t> wanted);
  // Learns from a response of /v3/pipeline.
  void note(std::size_t node, const Answer& answer);
  // Also closes the sockets to the node with `token`, so that a balancer can choose another.
  void report_failure(std::size_t node, bool is_silence, const std::string& token);
  [[nodiscard]] std::string describe_strangers() const;

  // Returns a new dated key (docs/reference/hrana.md).
  [[nodiscard]] std::string make_key(const std::string& cluster_id) const;
  // The log index for keys is missing or so old that the next commit should first ask for one.
  [[nodiscard]] bool has_stale_index(const std::string& cluster_id) const;

 private:
  struct Member {
    Member(Platform& platform, const ClusterOptions& options, const HostPort& address)
        : endpoint(platform, options, address) {}
    Endpoint endpoint;
    int skips = 0;  // The node was silent, and this many lookups leave it out.
    TimePoint next_review;
  };
  using Asked = std::map<std::size_t, std::optional<NodeReport>>;
  struct Survey {
    NodeReports own;
    NodeReports strangers;
  };
  struct NotedIndex {
    std::optional<std::int64_t> highest;  // Release 0.4.0 reports none.
    TimePoint noted_at;
  };

  // These release the lock while they wait. Threads that race can only cause a needless lookup.
  Status look_up(SharedLock& lock);
  Status review(SharedLock& lock);
  Result<Asked> vote(SharedLock& lock);
  Survey find_leader(SharedLock& lock, const Asked& known);
  std::optional<NodeReport> ask_unless_skipped(SharedLock& lock, std::size_t node);
  std::optional<NodeReport> ask_role(SharedLock& lock, std::size_t node);

  NodeReport note_index(const Answer& answer);
  [[nodiscard]] const NotedIndex* noted_index(const std::string& cluster_id) const;
  void forget_skips();

  Platform& platform_;
  const ClusterOptions options_;
  std::deque<Member> members_;
  Identity identity_;
  std::size_t preferred_ = 0;
  bool has_failed_ = false;  // The preferred node has failed since the last lookup.
  int requests_left_ = 0;    // Until the next lookup.
  int interval_;
  bool needs_vote_;
  std::map<std::string, NotedIndex> indexes_;  // By cluster ID.
};

}  // namespace lockstep::client
