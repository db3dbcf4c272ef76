#include "node/transport/freight_sender.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// Of the window, in pieces.
constexpr Tunable<std::uint64_t> kWindowMin{"peer_chunk_window_min", 4};
constexpr std::uint64_t kWindowFirst = 8;
constexpr Tunable<std::uint64_t> kWindowMax{"peer_chunk_window_max", wire::kPiecesUnderWayMax};
// Before anything is known of the link.
constexpr Duration kFirstGuess = milliseconds(100);
// Nothing has arrived for so long: whoever wants it there has to begin anew.
constexpr Tunable<Duration> kPatience{"peer_chunk_timeout", seconds(3)};
constexpr Duration kSparedMax = seconds(1);

Duration resend_delay(Duration round_trip) {
  return std::max(2 * kFirstGuess, 3 * round_trip);
}

// `size` bytes from `from` on, of all parts together.
std::string slice(const std::vector<Blob>& parts, std::uint64_t from, std::uint64_t size) {
  std::string bytes;
  bytes.reserve(size);
  for (const Blob& part : parts) {
    if (bytes.size() == size) break;
    if (from < part.size()) bytes += part.view().substr(from, size - bytes.size());
    from -= std::min<std::uint64_t>(from, part.size());
  }
  return bytes;
}

}  // namespace

FreightSender::FreightSender(Options options, wire::Track track, std::uint64_t haul, Send send)
    : options_(options),
      track_(track),
      haul_(haul),
      send_(std::move(send)),
      window_(kWindowFirst * options.piece_bytes),
      last_(kFirstGuess) {
  CHECK(options_.piece_bytes > 0);
}

void FreightSender::add(TimePoint now, std::vector<Blob> frame, std::uint64_t label) {
  std::uint64_t size = 0;
  for (const Blob& part : frame) size += part.size();
  CHECK(size > 0);
  if (done()) moved_at_ = now;
  const std::uint64_t waiting = end_ - arrived_;
  if (waiting > 0 && waiting + size > options_.waiting_bytes_max) return;
  const std::uint64_t begin = std::exchange(end_, end_ + size);
  frames_.push_back({std::move(frame), begin, end_, label, now});
  pump(now);
}

bool FreightSender::carries(std::uint64_t label) const {
  return std::ranges::any_of(frames_, [label](const Loaded& each) { return each.label == label; });
}

TimePoint FreightSender::spared_until(std::uint64_t label) const {
  return label == spared_ ? spared_until_ : TimePoint::min();
}

void FreightSender::pump(TimePoint now) {
  for (; may_send() && burst_ < options_.burst_max; ++burst_) send_piece(now);
}

void FreightSender::take_turn(TimePoint now) {
  burst_ = 0;
  pump(now);
}

void FreightSender::send_piece(TimePoint now) {
  const Loaded& loaded = frames_[at_];
  const std::uint64_t left = loaded.end - next_;
  const std::uint64_t size = std::min(left, options_.piece_bytes);
  wire::Piece piece{.haul = haul_,
                    .track = track_,
                    .term = {},
                    .offset = next_,
                    .rest = left - size,
                    .bytes = slice(loaded.frame, next_ - loaded.begin, size)};
  next_ += size;
  if (size == left) ++at_;
  under_way_.push_back({next_, now});
  send_(std::move(piece));
}

void FreightSender::on_reply(TimePoint now, const wire::PieceReply& reply) {
  if (reply.haul != haul_) return;
  // A receiver that has restarted waits for the first chunk, which is gone. The reply may also be
  // an old one, so the transfer ends only if no better one follows soon.
  if (reply.arrived == 0 && arrived_ > 0 && !done())
    moved_at_ = std::min(moved_at_, now + 2 * resend_delay(last_) - kPatience());
  if (reply.arrived < arrived_ || reply.arrived > end_) return;
  moved_at_ = now;  // The last of a frame is answered when it was heeded: that may take a while.
  if (reply.arrived == arrived_) return;
  arrived_ = reply.arrived;
  std::optional<Duration> took;
  while (!under_way_.empty() && under_way_.front().end <= arrived_) {
    took = now - under_way_.front().at;
    under_way_.pop_front();
  }
  if (took) measure(*took);
  while (!frames_.empty() && frames_.front().end <= arrived_) {
    if (const Loaded& loaded = frames_.front(); loaded.end - loaded.begin > options_.piece_bytes) {
      spared_ = loaded.label;
      spared_until_ = now + std::min(now - loaded.added, kSparedMax);
    }
    frames_.pop_front();
    if (at_ > 0) --at_;
  }
  // What was sent a second time had arrived the first time.
  if (next_ < arrived_) go_on_at(arrived_);
  pump(now);
}

void FreightSender::measure(Duration took) {
  last_ = took;
  fastest_ = std::min(fastest_, took);
  const std::uint64_t step = std::max<std::uint64_t>(1, options_.piece_bytes / 2);
  const bool queues = took - fastest_ > options_.queue_max;
  window_ = std::clamp(queues ? window_ - step : window_ + step,
                       kWindowMin() * options_.piece_bytes, kWindowMax() * options_.piece_bytes);
}

void FreightSender::go_on_at(std::uint64_t offset) {
  next_ = offset;
  at_ = 0;
  while (at_ < frames_.size() && frames_[at_].end <= next_) ++at_;
}

bool FreightSender::look(TimePoint now) {
  if (done()) return !is_over(now);
  if (now - moved_at_ >= kPatience()) return false;
  const Duration late = resend_delay(last_);
  if (under_way_.empty() || now - under_way_.front().at < late) return true;
  under_way_.clear();
  window_ = kWindowMin() * options_.piece_bytes;
  go_on_at(arrived_);
  pump(now);
  return true;
}

}  // namespace lockstep::node
