// What a node remembers about Hrana's streams: the baton and the stored SQL of each stream that it
// owns, the batons that it knows to be spent, and its empty commits. Event-loop thread only.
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
#include <unordered_map>
#include <utility>

#include "api/hrana/baton.h"
#include "api/hrana/empty_commits.h"
#include "api/hrana/failure.h"
#include "api/hrana/pipeline.h"
#include "base/instruments.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// Of one stream.
inline constexpr Tunable<std::size_t> kStoredTextsMax{"hrana_stored_texts_max", 1'000};
// Of one stream.
inline constexpr Tunable<std::size_t> kStoredBytesMax{"hrana_stored_bytes_max", 16U << 20U};
// Of all streams.
inline constexpr Tunable<std::size_t> kAllStoredBytesMax{"hrana_all_stored_bytes_max", 128U << 20U};
// Older ones are forgotten.
inline constexpr Tunable<std::size_t> kSpentBatonsMax{"hrana_spent_batons_max", 32'768};

class Sessions {
 public:
  // A baton that was used here, or whose stream was closed here before it was used.
  struct Spent {
    node::StreamId stream = 0;  // That it was used on, or issued for.
    bool was_used = false;
    // A client was told so with status 400. libSQL's native client keeps its baton after that
    // status, so it is reported only once.
    bool is_reported = false;
    bool is_ended = false;   // A request with this baton has tried to end its transaction.
    std::string cause = {};  // Why the stream was closed, if the baton was not used.
    // Why the stream was closed, or why the request that used the baton found its transaction
    // ended.
    Reason reason = Reason::none;
  };

  // `random` returns 64 unpredictable bits.
  explicit Sessions(std::function<std::uint64_t()> random);

  // `is_relayed`: a node that cannot own streams has passed the stream's first request here.
  void add(node::StreamId stream, std::string user, bool is_relayed = false);
  [[nodiscard]] bool is_relayed(node::StreamId stream) const {
    return sessions_.at(stream).is_relayed;
  }
  // Forgets the stream, after expire().
  void remove(node::StreamId stream, const std::string& cause, Reason reason = Reason::none);
  // Turns the stream's valid baton, if it has one, into a spent one.
  void expire(node::StreamId stream, const std::string& cause, Reason reason = Reason::none);

  // The stream that this baton continues, if it is the valid baton of a stream on this node.
  [[nodiscard]] std::optional<node::StreamId> stream_of(const Baton& baton,
                                                        std::string_view user) const;
  // Returns null if the baton is not known to be spent. Any other call may end the pointer's life.
  [[nodiscard]] Spent* find_spent(const Baton& baton, std::string_view user);
  // Whether the stream is still there, and its latest request had this baton.
  [[nodiscard]] bool was_last_used(node::StreamId stream, const Baton& baton) const;

  // Notes that a request with this baton runs on the stream, which has no valid baton meanwhile.
  void use_baton(node::StreamId stream, const Baton& baton, bool ends_transaction);
  // Makes a portable baton valid again, because its request had no effect and will start again.
  void give_back(const Baton& baton, std::string_view user);
  // Gives the baton a new nonce and returns its text. If it has an owner, that is this node, and it
  // becomes the valid baton of its stream.
  std::string issue(Baton baton, std::string_view user);
  Nonce draw_nonce();

  [[nodiscard]] EmptyCommits& empty_commits() { return empty_commits_; }

  [[nodiscard]] bool has_stored_sql(node::StreamId stream) const;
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
    bool is_relayed = false;
    std::optional<Nonce> valid = {};  // Not while a request runs.
    std::optional<Nonce> last_used = {};
    bool in_transaction = false;  // When the valid baton was issued.
    StoredSql stored = {};
  };
  using SpentKey = std::pair<Nonce, std::uint64_t>;  // With a hash of the user's name.
  // Clients can choose nonces, so the hash has a secret seed.
  struct SpentHash {
    std::uint64_t seed = 0;
    std::size_t operator()(const SpentKey& key) const;
  };

  void remember(const SpentKey& key, Spent spent);

  std::function<std::uint64_t()> random_;
  std::map<node::StreamId, Session> sessions_;
  std::unordered_map<SpentKey, Spent, SpentHash> spent_;  // house: it is never iterated
  std::deque<SpentKey> spent_order_;                      // Oldest first.
  std::size_t stored_bytes_ = 0;
  EmptyCommits empty_commits_;
};

}  // namespace lockstep::api::hrana
