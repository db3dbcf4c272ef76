#include "node/transport/freight.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kFreightInterval{"peer_chunk_poll_interval", milliseconds(50)};
// A few long requests of one node's clients; entries are fewer, by the core's own bound.
constexpr std::uint64_t kWaitingBytesMax = 256u << 20;
// A request's body is 256 MiB at most, and no frame around it adds as much as this.
constexpr std::uint64_t kFrameBytesMax = 264u << 20;
// What is incomplete is kept for so long after the last piece: its sender has given up then. And
// the memory of what was complete, so that late pieces do not begin it anew.
constexpr Duration kUnfinishedFor = seconds(4);
constexpr Duration kKeptFor = seconds(10);
// Pieces of one way in one round of turns, of which a short read waits for three or four.
constexpr Tunable<std::uint64_t> kBurstMax{"peer_chunk_burst", 1};
// Of entries, so many are joined while the next ones come: those behind it in the log wait for a
// long one, and its pieces need the same memory again and again instead of ever new pages.
constexpr Tunable<std::size_t> kPortionPieces{"peer_chunks_per_portion", 8};
// Ways that something comes on; more than a cluster has members.
constexpr std::size_t kIncomingMax = 256;

}  // namespace

Freight::Freight(env::Env env, Options options, Listener listener)
    : env_(env),
      options_(options),
      listener_(std::move(listener)),
      last_haul_(std::uint64_t{options.run} << 32),
      ticker_(env, kFreightInterval(), [this] { look(); }) {}

bool Freight::takes(const NodeId& to, wire::Track track, std::size_t frame_bytes) const {
  if (frame_bytes > options_.piece_bytes) return true;
  if (track != wire::Track::entries) return false;
  const auto way = outgoing_.find({to, track});
  return way != outgoing_.end() && !way->second.all_sent();
}

void Freight::send(const NodeId& to, wire::Track track, std::vector<Blob> frame,
                   std::uint64_t label) {
  std::uint64_t bytes = 0;
  for (const Blob& part : frame) bytes += part.size();
  if (bytes > kFrameBytesMax) return;
  auto way = outgoing_.find({to, track});
  if (way == outgoing_.end()) {
    const FreightSender::Options options{.piece_bytes = options_.piece_bytes,
                                         .queue_max = options_.queue_max,
                                         .waiting_bytes_max = kWaitingBytesMax,
                                         .burst_max = kBurstMax()};
    way = outgoing_
              .try_emplace({to, track}, options, track, ++last_haul_,
                           [this, to](wire::Piece piece) {
                             piece.term = listener_.term();
                             listener_.post(to, std::move(piece));
                           })
              .first;
  }
  way->second.add(env_.clock.now(), std::move(frame), label);
  if (way->second.may_send()) go_on_soon();
  ticker_.start();
}

void Freight::go_on_soon() {
  if (std::exchange(goes_on_, true)) return;
  env_.turns.post(life_.guard([this] {
    goes_on_ = false;
    for (auto& [way, sender] : outgoing_) {
      if (sender.may_send()) sender.take_turn(env_.clock.now());
      if (sender.may_send()) go_on_soon();
    }
  }));
}

bool Freight::carries(const NodeId& to, wire::Track track, std::uint64_t label) const {
  const auto way = outgoing_.find({to, track});
  return way != outgoing_.end() &&
         (way->second.carries(label) || env_.clock.now() < way->second.spared_until(label));
}

void Freight::on_reply(const NodeId& from, const wire::PieceReply& reply) {
  const auto way = outgoing_.find({from, reply.track});
  if (way == outgoing_.end()) return;  // Legal: late.
  way->second.on_reply(env_.clock.now(), reply);
  if (way->second.may_send()) go_on_soon();
  if (way->second.is_over(env_.clock.now())) outgoing_.erase(way);
  listener_.alive(from, reply.term);
}

void Freight::drop(wire::Track track) {
  std::erase_if(outgoing_, [track](const auto& way) { return way.first.second == track; });
}

void Freight::on_piece(const NodeId& from, wire::Piece piece) {
  listener_.alive(from, piece.term);
  const wire::Track track = piece.track;
  auto way = incoming_.find({from, track});
  if (way == incoming_.end()) {
    if (incoming_.size() >= kIncomingMax) return;
    const FreightReceiver::Options options{
        .piece_bytes = options_.piece_bytes,
        .frame_bytes_max = kFrameBytesMax,
        .portion_pieces = track == wire::Track::entries ? kPortionPieces() : 0};
    way = incoming_.try_emplace({from, track}, FreightReceiver(options), TimePoint{}).first;
  }
  Incoming& incoming = way->second;
  const bool goes_on = incoming.haul == piece.haul;
  if (goes_on) incoming.heard = env_.clock.now();
  ticker_.start();
  // Its sender learns that somebody is here, and goes on trying.
  if (!has_room_for(incoming))
    return listener_.post(from, wire::PieceReply{.haul = piece.haul,
                                                 .track = track,
                                                 .term = listener_.term(),
                                                 .arrived = goes_on ? incoming.told : 0});
  incoming.heard = env_.clock.now();
  auto portions = incoming.receiver.take(std::move(piece));
  const std::uint64_t haul = incoming.receiver.haul();
  if (std::exchange(incoming.haul, haul) != haul) incoming.told = incoming.unpacking = 0;
  for (const auto& portion : portions) incoming.unpacking += portion.is_last ? 1 : 0;
  answer(way->first, incoming);
  for (auto& portion : portions) {
    std::function<void()> heeded;
    if (portion.is_last) heeded = [this, key = Way{from, track}, haul] { unpacked(key, haul); };
    listener_.arrived(track, std::move(portion), std::move(heeded));
  }
}

bool Freight::has_room_for(const Incoming& incoming) const {
  std::uint64_t all = 0;
  std::uint64_t most = 0;
  for (const auto& [way, each] : incoming_) {
    all += each.receiver.held_bytes();
    most = std::max(most, each.receiver.held_bytes());
  }
  return all < options_.held_bytes_max || incoming.receiver.held_bytes() == most;
}

void Freight::answer(const Way& way, Incoming& incoming) {
  if (incoming.unpacking == 0) incoming.told = incoming.receiver.arrived();
  listener_.post(way.first, wire::PieceReply{.haul = incoming.haul,
                                             .track = way.second,
                                             .term = listener_.term(),
                                             .arrived = incoming.told});
}

void Freight::unpacked(const Way& way, std::uint64_t haul) {
  const auto found = incoming_.find(way);
  if (found == incoming_.end() || found->second.haul != haul) return;
  // Legal: an old piece of another haul came in between, and this one began anew.
  if (found->second.unpacking == 0) return;
  if (--found->second.unpacking == 0) answer(way, found->second);
}

void Freight::look() {
  const TimePoint now = env_.clock.now();
  std::erase_if(incoming_, [now](const auto& way) {
    const Duration kept = way.second.receiver.held_bytes() > 0 ? kUnfinishedFor : kKeptFor;
    return way.second.unpacking == 0 && now - way.second.heard >= kept;
  });
  for (auto way = outgoing_.begin(); way != outgoing_.end();)
    way = way->second.look(now) ? std::next(way) : outgoing_.erase(way);
  if (std::ranges::any_of(outgoing_, [](const auto& way) { return way.second.may_send(); }))
    go_on_soon();
  if (incoming_.empty() && outgoing_.empty()) ticker_.stop();
}

}  // namespace lockstep::node
