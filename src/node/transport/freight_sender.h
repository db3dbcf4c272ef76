// FreightSender: sends long frames to one member in pieces, on one track (wire/freight.h), in
// order.
//
// No more is on its way than the link carries without others having to wait for long: the window
// grows while answers come as fast as they ever did, and shrinks when they come later, for then the
// pieces queue somewhere, and so does every heartbeat behind them. (The idea is that of LEDBAT, RFC
// 6817.) What seems lost is sent again; what gets nowhere at all is given up, as by a network.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/time.h"
#include "wire/freight.h"

namespace lockstep::node {

class FreightSender {
 public:
  struct Options {
    std::uint64_t piece_bytes = 0;
    Duration queue_max{};  // that others may have to wait behind pieces
    // What does not fit is dropped; a single frame always does.
    std::uint64_t waiting_bytes_max = 0;
    std::uint64_t burst_max = UINT64_MAX;  // pieces from one take_turn() to the next
  };
  using Send = std::function<void(wire::Piece)>;

  // `haul`: see wire::Piece. `term` is filled in by whoever sends.
  FreightSender(Options options, wire::Track track, std::uint64_t haul, Send send);

  // `label`: the caller's name for it.
  void add(TimePoint now, std::vector<Blob> frame, std::uint64_t label);
  void on_reply(TimePoint now, const wire::PieceReply& reply);
  // To be called now and then. False: it is over; or it got nowhere, and is to be given up.
  [[nodiscard]] bool look(TimePoint now);

  // The window has room for a piece that was not sent: the calls above have left it to take_turn().
  [[nodiscard]] bool may_send() const { return next_ < end_ && next_ - arrived_ < window_; }
  void take_turn(TimePoint now);

  // A frame of this label is under way, or waits.
  [[nodiscard]] bool carries(std::uint64_t label) const;
  // Until then a frame of this label, which has arrived, is better not sent again: to hear what
  // became of it takes less than that would. The past: there is none.
  [[nodiscard]] TimePoint spared_until(std::uint64_t label) const;
  // Everything has arrived, and nothing is spared any more.
  [[nodiscard]] bool is_over(TimePoint now) const { return done() && now >= spared_until_; }
  // Everything was sent, though perhaps nothing has arrived.
  [[nodiscard]] bool all_sent() const { return next_ == end_; }
  // Everything has arrived.
  [[nodiscard]] bool done() const { return arrived_ == end_; }

 private:
  struct Loaded {
    std::vector<Blob> frame;
    std::uint64_t begin;  // its offset in the haul
    std::uint64_t end;
    std::uint64_t label;
    TimePoint added;
  };
  struct Sent {
    std::uint64_t end;
    TimePoint at;
  };
  void pump(TimePoint now);
  void send_piece(TimePoint now);
  void go_on_at(std::uint64_t offset);
  void measure(Duration took);

  const Options options_;
  const wire::Track track_;
  const std::uint64_t haul_;
  const Send send_;
  std::deque<Loaded> frames_;  // those of which not all has arrived
  std::size_t at_ = 0;         // the one that next_ lies in
  std::uint64_t arrived_ = 0;
  std::uint64_t next_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t window_;
  std::uint64_t burst_ = 0;
  std::deque<Sent> under_way_;
  Duration fastest_ = Duration::max();  // that a piece was answered
  Duration last_;                       // that it took
  std::uint64_t spared_ = 0;            // the label of the last long frame
  TimePoint spared_until_ = TimePoint::min();
  TimePoint moved_at_{};  // when an answer came, or the track was empty
};

}  // namespace lockstep::node
