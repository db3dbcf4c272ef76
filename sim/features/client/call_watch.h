// CallWatch follows what the network and the cluster do to the calls of one thread, and decides
// from that alone whether an unknown outcome had a cause.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/http.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

class CallWatch {
 public:
  explicit CallWatch(World& world) : world_(world) {}

  void begin_call();
  // An attempt to connect, or a request, has got no whole response.
  void note_failure();
  void note_response(const client::Request& request, const client::Answer& answer);

  // The number of failures so far, of responses that report a failure of the cluster, and of nodes
  // that have finished a forced recovery.
  [[nodiscard]] std::uint64_t troubles() const;
  // Whether a connection may have lost its state since troubles() returned `earlier`.
  [[nodiscard]] bool has_trouble_since(std::uint64_t earlier) const;
  // The call has got a stored response without a baton.
  [[nodiscard]] bool has_bare_replay() const { return call_.has_bare_replay; }
  // Returns why the call must not now end with the `message` of an unknown outcome, or "". The
  // client had to keep trying for `timeout`.
  [[nodiscard]] std::string objection_to_unknown(std::string_view message, Duration timeout) const;

 private:
  // A time in which each request got a response, and all nodes ran and followed one leader.
  struct Calm {
    TimePoint since;
    Term term;
    LogIndex committed;  // At its beginning.
    std::uint64_t keyed_responses = 0;
  };
  struct Call {
    std::optional<TimePoint> first_trouble = {};
    std::optional<Calm> calm = {};
    std::optional<TimePoint> worked_since = {};  // The beginning of a long calm with commits.
    bool was_settled = false;                    // The last response to a key was a success.
    bool has_expired_key = false;
    bool has_full_disk = false;  // The last response to a key was SQLITE_FULL.
    bool has_bare_replay = false;
  };

  [[nodiscard]] bool is_recovery_under_way() const;
  void note_trouble();
  void note_calm(bool has_key);
  [[nodiscard]] std::optional<Term> undisturbed_term() const;

  World& world_;
  Call call_;
  std::uint64_t troubles_ = 0;
};

}  // namespace lockstep::sim::real_client
