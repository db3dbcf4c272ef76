// The COMMITs with the option empty-commit that have run on this node's streams
// (docs/reference/transaction-rules.md#empty-commits). The log may have no key for such a commit,
// so only this node can tell a retry that it has succeeded. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "api/hrana/baton.h"
#include "base/time.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

class EmptyCommits {
 public:
  // Older successes are forgotten. Their retries look the key up, as after a restart.
  static constexpr std::size_t kSuccessesMax = 32'768;

  // Is equal for the same request of the same user, with the same baton and key.
  struct Id {
    Id(const Baton& baton, const node::IdempotencyKey& key);

    friend auto operator<=>(const Id&, const Id&) = default;

    Nonce nonce;
    std::uint64_t request;
  };

  // A baton is accepted once, so each id begins once. A stream runs one commit at a time.
  void begin(const Id& id, TimePoint now);
  // `success` is what the key would have stored, or nullopt if the COMMIT has not succeeded.
  void end(const Id& id, std::optional<node::StoredResponse> success);

  // When the commit began, if it has not ended yet.
  [[nodiscard]] std::optional<TimePoint> running_since(const Id& id) const;
  [[nodiscard]] std::optional<node::StoredResponse> success_of(const Id& id) const;

 private:
  std::map<Id, TimePoint> running_;
  std::map<Id, node::StoredResponse> successes_;
  std::deque<Id> order_;  // Of `successes_`, oldest first.
};

}  // namespace lockstep::api::hrana
