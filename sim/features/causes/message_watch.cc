#include "sim/features/causes/message_watch.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "sim/features/causes/lasting_causes.h"
#include "sim/features/causes/request_watch.h"
#include "sim/features/causes/setting_causes.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// No fault holds or repeats a message for longer.
constexpr Duration kMessageAgeMax = seconds(60);

// A node takes a request for a duplicate once it has seen an id that is this much higher. If it has
// had to forget the sender, any higher id is enough.
std::uint64_t request_ids_kept(const Swarm& swarm) {
  if (swarm.tunables.contains("seen_incarnations_max")) return 1;
  const auto kept = varied_value(swarm, "seen_request_ids");
  return kept ? static_cast<std::uint64_t>(*kept) : UINT64_MAX;
}

}  // namespace

MessageWatch::MessageWatch(World& world)
    : world_(world),
      ledger_(world.trace().causes()),
      late_after_(delay_threshold(world.swarm())),
      ids_kept_(request_ids_kept(world.swarm())) {
  world.on_sent.listen([this](const Machine& machine, const wire::Frame& frame, Promise) {
    sent(machine.number(), frame);
  });
  SimNetwork& network = world.network();
  network.on_deliver([this, deliver = network.on_deliver(nullptr)](std::size_t from, std::size_t to,
                                                                   std::string frame,
                                                                   std::uint64_t number) {
    delivered(from, to, number);
    deliver(from, to, std::move(frame), number);
  });
}

void MessageWatch::sent(std::size_t from, const wire::Frame& frame) {
  const TimePoint now = world_.now();
  const std::uint64_t number = world_.network().frames_sent();
  const auto follow = [&](InFlight::Kind kind, std::uint64_t request) {
    while (!in_flight_.empty() && now - in_flight_.front().sent > late_after_)
      in_flight_.pop_front();
    in_flight_.push_back({kind, request, from, number, now});
  };
  const auto harms_if_late = [&](CauseKind cause) {
    while (!harmful_.empty() && now - harmful_.front().sent > kMessageAgeMax) harmful_.pop_front();
    harmful_.push_back({cause, number, now});
  };
  const wire::FrameBody& body = frame.body;
  if (const auto* const message = std::get_if<raft::Message>(&body)) {
    if (std::holds_alternative<raft::TimeoutNow>(message->body))
      harms_if_late(CauseKind::leadership_transfer);
  } else if (const auto* const forward = std::get_if<wire::Forward>(&body)) {
    follow(InFlight::Kind::request, forward->id);
    if (forward->kind != wire::ForwardKind::to_owner)
      world_.part<LastingCauses>().taken_for_leader(frame.to);
    if (const auto cause = cause_of_operator(forward->method, forward->target))
      harms_if_late(*cause);
  } else if (const auto* const reply = std::get_if<wire::ForwardReply>(&body)) {
    if (reply->status != wire::kStillRunning) follow(InFlight::Kind::reply, reply->id);
  } else if (const auto* const question = std::get_if<wire::SettleRequest>(&body)) {
    follow(InFlight::Kind::settlement, question->id);
  } else if (const auto* const answer = std::get_if<wire::SettleReply>(&body)) {
    follow(InFlight::Kind::settlement, answer->id);
  } else if (std::holds_alternative<wire::ProbeReply>(body) &&
             world_.part<LastingCauses>().may_see_full_disk(from)) {
    harms_if_late(CauseKind::old_free_space);
  }
}

void MessageWatch::delivered(std::size_t from, std::size_t to, std::uint64_t number) {
  const auto harmful = std::ranges::lower_bound(harmful_, number, {}, &HarmfulIfLate::number);
  if (harmful != harmful_.end() && harmful->number == number &&
      (world_.now() - harmful->sent >= late_after_ ||
       (to < world_.size() && world_.machine(to).paused())))
    ledger_.note(harmful->cause,
                 harmful->cause == CauseKind::old_free_space ? CausePlace{from, to} : CausePlace{});
  const auto found = std::ranges::find(in_flight_, number, &InFlight::number);
  if (found == in_flight_.end()) return;
  if (std::any_of(in_flight_.begin(), found,
                  [&](const InFlight& earlier) { return defeats(*found, earlier); }))
    ledger_.note(CauseKind::late_message, {from, to});
  in_flight_.erase(found);
}

bool MessageWatch::defeats(const InFlight& later, const InFlight& earlier) const {
  if (later.from != earlier.from || later.kind == InFlight::Kind::reply) return false;
  if (later.request == earlier.request) return earlier.kind != InFlight::Kind::settlement;
  return earlier.kind == InFlight::Kind::request && later.request > earlier.request &&
         later.request - earlier.request >= ids_kept_;
}

}  // namespace lockstep::sim
