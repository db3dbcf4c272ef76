// Freight: long frames to and from other members, in pieces (wire/freight.h), so that no heartbeat,
// vote or read waits for all of one. A node with a long message under way is not silent: each
// piece, and each answer to one, is a sign of life.
//
// A frame given to it may be lost, like any other. Turns.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"
#include "node/transport/freight_receiver.h"
#include "node/transport/freight_sender.h"
#include "wire/frames.h"

namespace lockstep::node {

class Freight {
 public:
  struct Options {
    std::uint32_t run = 0;  // of this node
    std::uint64_t piece_bytes = 0;
    Duration queue_max{};  // see FreightSender
    // Of all frames that come and are not complete. There is always room for the longest of them to
    // go on, so that one after another gets through.
    std::uint64_t held_bytes_max = 128u << 20;
  };
  struct Listener {
    std::function<void(const NodeId& to, wire::FrameBody body)> post;
    // A piece, or the answer to one, came from a node that was in `term` when it sent it.
    std::function<void(const NodeId& from, Term term)> alive;
    // A portion of a frame has come; only entries come in more than one. After the last, `unpacked`
    // is to be called once the frame was heeded: before that its sender is not told that all of it
    // is there, and would send again what is taken for lost. It is empty for the others.
    std::function<void(wire::Track track, FreightReceiver::Portion portion,
                       std::function<void()> unpacked)>
        arrived;
    std::function<Term()> term;
  };
  Freight(env::Env env, Options options, Listener listener);

  // Whether a frame for `to` travels as freight: because it is long, or because it is of
  // entries and must not overtake a long one.
  [[nodiscard]] bool takes(const NodeId& to, wire::Track track, std::size_t frame_bytes) const;
  // `label`: the caller's name for it, see carries().
  void send(const NodeId& to, wire::Track track, std::vector<Blob> frame, std::uint64_t label);
  // A frame of this label is under way to `to`, or waits, or has only just arrived.
  [[nodiscard]] bool carries(const NodeId& to, wire::Track track, std::uint64_t label) const;
  void on_piece(const NodeId& from, wire::Piece piece);
  void on_reply(const NodeId& from, const wire::PieceReply& reply);
  // What is under way on this track helps nobody any more.
  void drop(wire::Track track);

 private:
  using Way = std::pair<NodeId, wire::Track>;
  struct Incoming {
    FreightReceiver receiver;
    TimePoint heard;
    std::uint64_t haul = 0;
    std::uint64_t told = 0;       // that it has arrived
    std::uint64_t unpacking = 0;  // frames that came and are not heeded yet
  };
  void go_on_soon();
  void look();
  [[nodiscard]] bool has_room_for(const Incoming& incoming) const;
  void answer(const Way& way, Incoming& incoming);
  void unpacked(const Way& way, std::uint64_t haul);

  env::Env env_;
  const Options options_;
  const Listener listener_;
  std::uint64_t last_haul_;
  std::map<Way, FreightSender> outgoing_;  // while something is under way
  std::map<Way, Incoming> incoming_;       // for a while after the last piece
  bool goes_on_ = false;                   // in a turn that is posted
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
