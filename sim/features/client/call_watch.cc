#include "sim/features/client/call_watch.h"

#include <fmt/format.h>

#include <string_view>

#include "base/duration.h"
#include "sim/features/causes/error_judge.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

namespace lockstep::sim::real_client {
namespace {

// A node waits for a lost stream's owner, and then for a fence, in less time than this.
constexpr Duration kCalmSpan = seconds(8);
constexpr std::uint64_t kCalmResponses = 8;

bool has_link_slower_than_steps(const Swarm& swarm) {
  const auto timeout = swarm.tunables.find("step_timeout");
  return timeout != swarm.tunables.end() &&
         Duration(timeout->second) < swarm.network.round_trip_max;
}

std::string_view header_in(const auto& headers, std::string_view name) {
  for (const auto& [key, value] : headers)
    if (key == name) return value;
  return {};
}

// Returns the code of the first error, or "". Within a JSON string, the quotes would be escaped.
std::string_view error_code_in(std::string_view body) {
  constexpr std::string_view kMember = R"("code":")";
  const std::size_t at = body.find(kMember);
  if (at == std::string_view::npos) return {};
  body.remove_prefix(at + kMember.size());
  return body.substr(0, body.find('"'));
}

}  // namespace

void CallWatch::begin_call() {
  call_ = {};
}

// A forced recovery changes the cluster's ID before its first node has finished. The threads of a
// process share that ID, so this thread can learn of the change without any request of its own.
bool CallWatch::is_recovery_under_way() const {
  return world_.raft_oracle().allows_recovery();
}

std::uint64_t CallWatch::troubles() const {
  return troubles_ + world_.seen(Sign::recovered);
}

bool CallWatch::has_trouble_since(std::uint64_t earlier) const {
  return troubles() != earlier || is_recovery_under_way();
}

void CallWatch::note_trouble() {
  ++troubles_;
  call_.was_settled = false;
  if (!call_.first_trouble) call_.first_trouble = world_.now();
}

void CallWatch::note_failure() {
  note_trouble();
  call_.calm.reset();
}

void CallWatch::note_response(const client::Request& request, const client::Answer& answer) {
  if (header_in(answer.headers, "x-lockstep-node").empty()) return note_failure();
  const std::string_view code = error_code_in(answer.body);
  if (answer.status >= 400 || find_hrana_error(code) != nullptr ||
      header_in(answer.headers, "x-lockstep-stream") == "lost")
    note_trouble();
  const bool has_key = !header_in(request.headers, "Idempotency-Key").empty();
  if (has_key) call_.was_settled = answer.status == 200 && code.empty();
  if (has_key) call_.has_full_disk = code == "SQLITE_FULL";
  if (header_in(answer.headers, "x-lockstep-replayed") == "true" &&
      answer.body.starts_with(R"({"baton":null)")) {
    call_.has_bare_replay = true;
    // If the client has sent the request only once, its node has lost the owner's response.
    ++troubles_;
  }
  call_.has_expired_key |= header_in(answer.headers, "x-lockstep-reason") == "key-expired";
  if (call_.first_trouble) note_calm(has_key);
}

void CallWatch::note_calm(bool has_key) {
  const std::optional<Term> term = undisturbed_term();
  if (!term) return call_.calm.reset();
  const LogIndex committed{world_.raft_oracle().committed().size()};
  if (!call_.calm || call_.calm->term != *term) call_.calm = {world_.now(), *term, committed};
  Calm& calm = *call_.calm;
  if (has_key) ++calm.keyed_responses;
  if (calm.keyed_responses < kCalmResponses || world_.now() - calm.since < kCalmSpan) return;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.machine(i).node().applied() <= calm.committed) return;
  call_.worked_since = calm.since;
}

std::optional<Term> CallWatch::undisturbed_term() const {
  const std::optional<std::size_t> leader = world_.leader();
  if (!leader) return std::nullopt;
  const raft::Core& core = world_.machine(*leader).node().core();
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (!machine.running() || machine.paused() || machine.stopping() ||
        machine.node().core().leader() != core.leader())
      return std::nullopt;
  }
  return core.term();
}

std::string CallWatch::objection_to_unknown(std::string_view message, Duration timeout) const {
  if (!call_.first_trouble) return "every request got a response without a failure of the cluster";
  if (call_.was_settled) return "the last response to its key was a success";
  // The manual lets a key be forgotten when it expires, and with its cluster.
  const bool is_replaced = (is_recovery_under_way() || world_.seen(Sign::recovered) > 0) &&
                           message.contains("was replaced by");
  if ((call_.has_expired_key || is_replaced) &&
      excluded("unknown outcomes of keys that may be forgotten"))
    return "";
  // The client can rule out a late commit only by storing its key, which a full disk prevents.
  if (call_.has_full_disk && excluded("unknown outcomes of keys that cannot be stored")) return "";
  if (const Duration lasted = world_.now() - *call_.first_trouble; lasted < timeout)
    return fmt::format("it gave up {} after its first failure; expected {}", to_string(lasted),
                       to_string(timeout));
  // Over such a link, each attempt of a follower times out before the leader's reply can arrive.
  if (has_link_slower_than_steps(world_.swarm()) &&
      message.contains("timed out waiting for the leader's response") &&
      excluded("steps whose timeout is shorter than a round trip")) {
    world_.part<ErrorJudge>().judge(
        {.kind = ErrorKind::slow_steps, .text = message, .since = *call_.first_trouble});
    return "";
  }
  if (call_.worked_since)
    return fmt::format("from {} s on, it reached a cluster that committed other writes for {}",
                       seconds_text(*call_.worked_since), to_string(kCalmSpan));
  return "";
}

}  // namespace lockstep::sim::real_client
