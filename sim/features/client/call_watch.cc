#include "sim/features/client/call_watch.h"

#include <fmt/format.h>

#include <string_view>

#include "base/duration.h"
#include "sim/clients/full_disks.h"
#include "sim/features/client/messages.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

namespace lockstep::sim::real_client {
namespace {

// A node waits for a lost stream's owner, and then for a fence, in less time than this.
constexpr Duration kCalmSpan = seconds(8);
constexpr std::uint64_t kCalmResponses = 8;

bool has_steps_slower_than_timeout(const Swarm& swarm) {
  const auto timeout = swarm.tunables.find("step_timeout");
  const Duration longest =
      swarm.network.round_trip_max + swarm.lanes.statement_pause_max + swarm.lanes.pause_max;
  return timeout != swarm.tunables.end() && Duration(timeout->second) < longest;
}

}  // namespace

void CallWatch::begin_call(const client::Stream& stream) {
  call_ = {.began = world_.now(), .earlier_success = last_success_};
  repeats_.begin_call(stream, last_success_);
}

bool CallWatch::has_trouble_since(TimePoint time) const {
  return last_trouble_ >= time || causes_.has_met_recovery(time);
}

bool CallWatch::explains_lost_state(std::string_view text, TimePoint seen) const {
  return has_trouble_since(seen) && causes_.explains(ErrorKind::lost_stream, text, seen);
}

void CallWatch::note_trouble() {
  last_trouble_ = world_.now();
  call_.was_settled = false;
  if (!call_.first_trouble) call_.first_trouble = world_.now();
}

void CallWatch::note_request(std::size_t machine, const client::Request& request) {
  causes_.note_request(machine);
  repeats_.note_request(request);
}

void CallWatch::note_failure() {
  note_trouble();
  call_.calm.reset();
  causes_.note_broken_connection();
  repeats_.note_failure();
}

// A cancelled statement may leave no other trace than the loss of its stream.
void CallWatch::note_interruption() {
  last_trouble_ = world_.now();
  causes_.note_broken_connection();
}

void CallWatch::note_response(const client::Request& request, const client::Answer& answer,
                              Duration waited) {
  const SeenResponse response(answer);
  if (!response.is_of_node) return note_failure();
  repeats_.note_response(request, response);
  if (response.status >= 400 || find_hrana_error(response.code) != nullptr ||
      response.has_lost_stream) {
    note_trouble();
    causes_.note_error(response.message, waited, repeats_.work_began());
  }
  const bool is_success = response.status == 200 && response.code.empty();
  if (is_success && request.body.contains(R"("stmt":)")) last_success_ = world_.now() - waited;
  const bool is_keyed = has_key(request);
  if (is_keyed) call_.was_settled = is_success;
  if (is_keyed) call_.has_full_disk = response.code == "SQLITE_FULL";
  if (response.is_bare_replay) {
    call_.has_bare_replay = true;
    // If the client has sent the request only once, its node has lost the owner's response.
    last_trouble_ = world_.now();
    causes_.note_error(kBareReplayText, waited, repeats_.work_began());
  }
  call_.has_schema_version = response.has_schema_version;
  call_.has_expired_key |= response.reason == "key-expired";
  if (call_.first_trouble) note_calm(is_keyed);
}

void CallWatch::note_calm(bool is_keyed) {
  const std::optional<Term> term = undisturbed_term();
  if (!term) return call_.calm.reset();
  const LogIndex committed{world_.raft_oracle().committed().size()};
  if (!call_.calm || call_.calm->term != *term) call_.calm = {world_.now(), *term, committed};
  Calm& calm = *call_.calm;
  if (is_keyed) ++calm.keyed_responses;
  if (calm.keyed_responses < kCalmResponses || world_.now() - calm.since < kCalmSpan) return;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.machine(i).node().applied() <= calm.committed) return;
  call_.worked_since = calm.since;
}

std::optional<Term> CallWatch::undisturbed_term() const {
  const std::optional<std::size_t> leader = world_.leader();
  if (!leader) return std::nullopt;
  // A node with a pending forced recovery follows the leader, but serves no client and reports no
  // cluster ID. Until every address reports the new ID, a client may not adopt it.
  if (causes_.has_met_recovery(world_.now()) && excluded("calls during a forced recovery"))
    return std::nullopt;
  const raft::Core& core = world_.machine(*leader).node().core();
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (!machine.running() || machine.paused() || machine.stopping() ||
        machine.node().core().leader() != core.leader())
      return std::nullopt;
  }
  return core.term();
}

// The manual lets a key be forgotten when it expires, and with its cluster or database. A client
// learns of those two only with its next request.
bool CallWatch::may_have_forgotten_key(std::string_view message) const {
  const TimePoint since = call_.earlier_success;
  if (causes_.has_met_recovery(since) &&
      (call_.has_expired_key || message.contains("was replaced by")))
    return true;
  return call_.has_expired_key && (world_.swarm().expires_keys ||
                                   world_.trace().causes().has_lasted(CauseKind::load, {}, since));
}

std::string CallWatch::objection_to_unknown(std::string_view message, Duration timeout) const {
  if (!call_.first_trouble) return "every request got a response without a failure of the cluster";
  if (call_.was_settled) return "the last response to its key was a success";
  if (may_have_forgotten_key(message) && excluded("unknown outcomes of keys that may be forgotten"))
    return "";
  const auto is_explained = [&](ErrorKind kind) {
    return causes_.explains(kind, message, call_.began);
  };
  // The client can rule out a late commit only by storing its key, which a full disk prevents.
  if (call_.has_full_disk && may_have_met_full_disk(world_, call_.began) &&
      excluded("unknown outcomes of keys that cannot be stored"))
    return "";
  if (const Duration lasted = world_.now() - *call_.first_trouble; lasted < timeout)
    return fmt::format("it gave up {} after its first failure; expected {}", to_string(lasted),
                       to_string(timeout));
  // Each attempt of a follower can then time out before the leader's reply arrives.
  if (call_.worked_since && has_steps_slower_than_timeout(world_.swarm()) &&
      message.contains("timed out waiting for the leader's response") &&
      is_explained(ErrorKind::slow_steps) &&
      excluded("steps whose timeout is shorter than their delays"))
    return "";
  if (call_.worked_since)
    return fmt::format("from {} s on, it reached a cluster that committed other writes for {}",
                       seconds_text(*call_.worked_since), to_string(kCalmSpan));
  return is_explained(ErrorKind::unknown_outcome) ? "" : "no fault explains its failures";
}

}  // namespace lockstep::sim::real_client
