// What Hrana adds to the node's streams: batons, and stored SQL. Event-loop thread only.
//
// A baton has 128 random bits, belongs to one user and is valid for one request. Its first
// character says whether the stream was in a transaction when the baton was issued.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "api/hrana/failure.h"
#include "api/hrana/pipeline.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

inline constexpr std::size_t kStoredTextsMax = 1'000;              // Of one stream.
inline constexpr std::size_t kStoredBytesMax = 16U << 20U;         // Of one stream.
inline constexpr std::size_t kAllStoredBytesMax = 128U << 20U;     // Of all streams.
inline constexpr std::size_t kRememberedClosedStreamsMax = 4'096;  // Older ones are forgotten.

[[nodiscard]] bool was_issued_in_transaction(std::string_view baton);

class Sessions {
 public:
  // `random` returns 64 unpredictable bits.
  explicit Sessions(std::function<std::uint64_t()> random) : random_(std::move(random)) {}

  void add(node::StreamId stream, std::string user);
  // Forgets the stream, but remembers for a while why its batons no longer work.
  void remove(node::StreamId stream, const std::string& reason);

  struct Lookup {
    std::optional<node::StreamId> stream = {};  // nullopt: it is closed, unknown or another user's.
    bool is_used = false;                       // The baton is that of the stream's last request.
    std::string reason = {};                    // Why the stream was closed, if that is known.
  };
  [[nodiscard]] Lookup find(std::string_view baton, std::string_view user) const;
  // Marks the stream's baton as used. The stream has no valid baton until issue_baton().
  void use_baton(node::StreamId stream);
  std::string issue_baton(node::StreamId stream, bool in_transaction);

  // Carries out the pipeline's `store_sql` and `close_sql`, and gives each of its ids the text that
  // the id has at that point. After a failure, the stream's stored SQL is unchanged.
  std::expected<void, Failure> resolve_stored_sql(node::StreamId stream, Pipeline& pipeline);

 private:
  struct StoredSql {
    std::map<std::int32_t, std::shared_ptr<const std::string>> texts;
    std::size_t bytes = 0;

    std::expected<void, Failure> apply(Operation& operation);
    std::expected<void, Failure> resolve(SqlText& sql) const;
  };
  struct Session {
    std::string user;
    std::string baton = {};  // Empty while a request runs.
    std::string used_baton = {};
    StoredSql stored = {};
    std::optional<std::string> closed_because = {};
  };

  void forget(node::StreamId stream);

  std::function<std::uint64_t()> random_;
  std::map<node::StreamId, Session> sessions_;
  std::map<std::string, node::StreamId, std::less<>> by_baton_;
  std::deque<node::StreamId> closed_;  // Oldest first.
  std::size_t stored_bytes_ = 0;
};

}  // namespace lockstep::api::hrana
