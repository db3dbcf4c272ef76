// LimitWatch counts what the simulated clients have in the cluster: requests in progress and their
// bytes, queued writes, streams, transactions and stored SQL. It also measures each node's WAL
// file. A limit explains an error only if one of these numbers has reached it.
//
// A request can move between nodes, so each count covers the whole cluster, and is an upper bound
// of what one node holds. Get the object with World::part().
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "api/http/message.h"
#include "base/ids.h"
#include "base/time.h"
#include "sim/features/causes/error_judge.h"

namespace lockstep::sim {

class LastingCauses;
class Machine;
class World;

[[nodiscard]] bool is_queued_write(std::string_view target);
[[nodiscard]] bool is_hrana_request(std::string_view method, std::string_view target);

class LimitWatch {
 public:
  enum class Limit : std::uint8_t {
    waiting_reads,
    waiting_bytes,
    forwarded_requests,
    queued_requests,
    queued_bytes,
    wal_bytes,
    wal_pause_bytes,
    streams,
    read_transactions,
    temp_streams,
    stored_sql_bytes,
    keys,
    count_
  };
  // What RequestWatch has found in a request or a response. The batons are empty if there is none.
  struct Sent {
    std::size_t node = 0;
    bool is_hrana = false;
    bool has_key = false;
    std::string_view baton = {};
  };
  struct Received {
    bool is_success = false;
    bool is_refusal = false;  // A limit has kept the request out.
    std::string_view baton = {};
  };
  using RequestId = std::uint64_t;

  explicit LimitWatch(World& world);

  RequestId arrive(const api::Request& request, const Sent& sent);
  void respond(RequestId id, const Received& received);
  void after_step(const Machine& machine);

  // Whether the limit that the message of an error names has been reached at `time` or later.
  [[nodiscard]] bool explains(std::string_view message, TimePoint time);
  // Whether the message says that a write has timed out in the queue, and the node may have paused
  // its writes for that long, at `time` or later, so that its WAL can restart.
  [[nodiscard]] bool may_have_paused_write(std::string_view message, TimePoint time);
  // The transactions that may be open. Each Hrana request in progress may have one.
  [[nodiscard]] std::int64_t transactions() const { return total_.transactions; }

 private:
  struct Use {
    std::int64_t requests = 0;
    std::int64_t bytes = 0;
    std::int64_t queued_requests = 0;
    std::int64_t queued_bytes = 0;
    std::int64_t streams = 0;
    std::int64_t transactions = 0;
    std::int64_t stored_sql_bytes = 0;

    void add(const Use& other, std::int64_t factor);
  };
  // A request in progress, a stream between its requests, or what a failed request may have left.
  struct Holding {
    Use use;
    std::size_t node = 0;
    std::uint64_t process = 0;
    TimePoint since;
    bool is_in_progress = false;
    bool awaits_queue = false;  // Its success shows that the earlier queued writes are done.
    std::optional<std::uint64_t> baton = {};  // The hash of the one that the request came with.
    std::optional<LogIndex> entry = {};       // It ends when the leader has applied this index.
  };
  static constexpr std::size_t kLimits = static_cast<std::size_t>(Limit::count_);

  void send_batch(std::size_t node, std::string_view command);
  void note_wal(const Machine& machine, bool is_long, NodeSet& nodes);
  void hold(std::uint64_t id, Holding holding);
  std::optional<Holding> release(std::uint64_t id);
  void release_if(const std::function<bool(const Holding&)>& condition);
  [[nodiscard]] bool has_leader_applied(LogIndex index) const;
  void merge_overdue_requests();
  void expire();
  void compare();
  [[nodiscard]] bool was_reached(Limit limit, TimePoint time) const;

  World& world_;
  const LastingCauses& lasting_;
  std::map<std::uint64_t, Holding> holdings_;          // By RequestId, or by the hash of a baton.
  std::map<std::size_t, std::uint64_t> last_batches_;  // The hash of each node's, by its number.
  Use overdue_;  // Of failed requests that are no longer in holdings_.
  Use total_;    // Of holdings_ and overdue_.
  NodeSet long_wals_;
  NodeSet nearly_full_wals_;
  RequestId last_id_ = 0;
  std::int64_t keys_ = 0;
  const std::int64_t forwarded_requests_max_;
  const std::int64_t stored_sql_bytes_max_;
  std::array<std::optional<TimePoint>, kLimits> reached_at_;
  TimePoint next_expiry_;
};

}  // namespace lockstep::sim
