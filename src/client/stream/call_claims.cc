// The requests of a claim, and the commit that follows one (docs/reference/claims.md).
#include <tuple>
#include <utility>

#include "base/bugs.h"
#include "client/stream/call.h"

namespace lockstep::client {

// A machine that has lost power resets no connection, and others would write long before its
// silence is certain. The request stays open meanwhile, because the leader refuses the claim if the
// node is only slow. That must not use up the claim for a real failure, or the time for it.
bool Call::claim_early() {
  has_tried_early_claim_ = true;
  const auto before = std::tuple(node, backoff_, met_silence);
  std::function<bool()> own = std::exchange(claim, nullptr);
  has_claimed_early_ = own();
  std::tie(node, backoff_, met_silence) = before;
  if (!has_claimed_early_) claim = std::move(own);
  return has_claimed_early_;
}

bool Call::try_claim(const Reply& reply) {
  if (std::exchange(has_claimed_early_, false)) {
    has_tried_claim = true;
    return true;
  }
  if (!reply.is_unanswered || !claim || is_cancelled()) return false;
  has_tried_claim = true;
  if (std::exchange(claim, nullptr)()) return true;
  node.reset();
  return false;
}

// Looking for the leader first would take until the election is over, and lose the first place.
Reply Call::open_claim(const Pipeline& request, std::size_t lost) {
  Reply reply(Code::unavailable, "there is no other address");
  for (std::size_t i = 1; i < cluster_.size() && reply.code == Code::unavailable; ++i) {
    node = (lost + i) % cluster_.size();
    reply = continue_claim(request);
  }
  return reply;
}

Reply Call::continue_claim(const Pipeline& request) {
  if (is_cancelled() || !backoff_.has_time()) return {Code::unavailable, "the call has ended"};
  return attempt(request, "", Mode::without_key);
}

// The first commit is stopped only by its key. So this one must have that key, and must store it
// even if it changes nothing.
Reply Call::commit_again(const Pipeline& request) {
  const std::string key =
      LOCKSTEP_BUG(second_commit_has_new_key) ? cluster_.make_key(cluster_id) : first_key_;
  Reply reply = attempt(request, key);
  if (reply.is_ok() || reply.is_replayed || reply.code == Code::already_committed)
    first_key_.clear();
  return reply;
}

// The lookup of a key fences only the stream whose baton it has. Using the key up stops both.
Reply Call::settle_both(const Pipeline& request, const Reply& last) {
  const std::string key = std::exchange(first_key_, {});
  node.reset();
  if (LOCKSTEP_BUG(second_commit_fences_one_stream)) return attempt(request, key);
  Settled reply = use_up_or_fetch(request, key, last);
  if (!reply) return unknown(last, reply.error());
  // The caller must not repeat a transaction that an operator or a limit has ended.
  if (reply->code == Code::stream_expired && last.is_intended()) reply->reason = last.reason;
  return *std::move(reply);
}

}  // namespace lockstep::client
