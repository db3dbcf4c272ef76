// Sends the requests for one list of statements, and repeats each on other nodes until its outcome
// is known. The attempts share one time limit and one cluster.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "client/stream/backoff.h"
#include "client/stream/cluster.h"
#include "client/stream/pipeline.h"

namespace lockstep::client {

struct CallOptions {
  Waiting waiting = {};
  Duration timeout = seconds(30);  // How long a call keeps trying after its first failure.
  // A read whose response is longer fails with RESPONSE_TOO_LARGE. 0 means no limit.
  std::uint64_t read_bytes_max = 0;
  // These raise the limits of the request that begins a transaction after Stream::begin_later().
  std::size_t first_statements_max = 0;
  std::size_t first_bytes_max = 0;
  // Asks for one time in all statements of a transaction. Each of its calls must have this.
  bool wants_fixed_time = false;
};

class Call {
 public:
  Call(Cluster& cluster, const CallOptions& options, std::string known_cluster_id);

  // Sends a request that cannot commit. Repeating it is safe in a transaction too, because the
  // server accepts a baton only once.
  Reply send(const Pipeline& request);
  // Sends reads outside a transaction. They have a key, because a function in one may write. Unlike
  // commit(), it never uses the key up, which needs the writer and its permission.
  Reply read(const Pipeline& request);
  // Sends a request that can commit. Unless it sets `is_unknown`, an error holds for all attempts.
  // The commit of a transaction is not cancelled.
  Reply commit(const Pipeline& request, bool in_transaction);
  // Makes one attempt, which gets no extra time and is not cancelled.
  Reply attempt_briefly(const Pipeline& request);

  // Sends a request of a claim, at most once. The first goes to the next node after `lost` that
  // takes it, and the others go to the same.
  Reply open_claim(const Pipeline& request, std::size_t lost);
  Reply continue_claim(const Pipeline& request);
  // commit() has returned Code::claimed, and the old stream may still commit. The same statements
  // must go to commit_again(), which makes one attempt with the same key.
  [[nodiscard]] bool has_first_commit() const { return !first_key_.empty(); }
  Reply commit_again(const Pipeline& request);
  // Finds out whether either commit has taken effect, after the second has failed with `last` and
  // its transaction has been rolled back. STREAM_EXPIRED means that neither ever will.
  Reply settle_both(const Pipeline& request, const Reply& last);

  // Sleeps before the next attempt. Returns false if there must be none.
  bool wait();
  // The caller wants to stop, or its limit on silence has passed.
  [[nodiscard]] bool is_cancelled() const;
  [[nodiscard]] std::string why_cancelled() const;
  [[nodiscard]] Duration timeout() const { return options_.timeout; }

  // If a request of send() or commit() gets no response, this is called, and then dropped. It is
  // also called while a response is late. It returns whether it has claimed the transaction.
  std::function<bool()> claim;
  bool has_tried_claim = false;
  std::optional<std::size_t> node;  // It gets the next attempt. Without one, the cluster chooses.
  std::string cluster_id;           // If it is empty, the first attempt sets it.
  bool met_silence = false;
  bool met_other_cluster = false;  // The last attempt failed, and an address has another cluster.
  bool is_in_doubt = false;        // The time is up for reads of which an attempt may have run.
  bool is_unknown = false;         // A commit may or may not take effect.

 private:
  enum class Mode : std::uint8_t { brief, read, without_key, commit };
  using Settled = std::expected<Reply, Reply>;  // The error is why the outcome stays unknown.

  Reply attempt(const Pipeline& request, const std::string& key, Mode mode = Mode::commit);
  Reply post(const Pipeline& request, const std::string& key, Mode mode);
  Reply reply_of(const NetworkError& error, Mode mode);
  bool claim_early();
  bool try_claim(const Reply& reply);
  std::optional<Reply> refresh_index();
  Reply use_up(const std::string& key);
  Reply settle(const Pipeline& request, const std::string& key, const Reply& last);
  Settled use_up_or_fetch(const Pipeline& request, const std::string& key, const Reply& last);
  Reply unknown(const Reply& last);
  Reply unknown(const Reply& last, const Reply& obstacle);

  Cluster& cluster_;
  CallOptions options_;
  Backoff backoff_;
  bool is_shielded_ = false;
  bool has_tried_early_claim_ = false;
  bool has_claimed_early_ = false;  // The last attempt was given up for that reason.
  std::string timed_out_;  // The error with which the caller's limit on silence has passed.
  std::string first_key_;  // See has_first_commit().
  std::set<std::size_t> silent_nodes_;
  std::set<std::size_t> tls_refusals_;
};

}  // namespace lockstep::client
