// SimNetwork: the network between the simulated machines. Each frame is delayed by a draw, and may
// be lost, doubled, overtaken (datagram-like) or kept in order (TCP-like); links may be slow, cut
// in one direction or both, or clogged for a while. Frames on their way when a link is cut are
// lost.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "env/peers.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/trace.h"

namespace lockstep::sim {

class SimNetwork {
 public:
  struct Options {
    Duration delay_min = microseconds(100);
    Duration delay_max = milliseconds(2);
    // Each link also has a constant delay of its own, drawn up to half of this in each direction.
    Duration round_trip_max{};
    unsigned straggler_per_10k = 50;  // frames that take up to straggler_max
    Duration straggler_max = milliseconds(100);
    unsigned loss_per_10k = 0;
    unsigned double_per_10k = 0;
    // Frames that come once more after up to late_max: long after whoever waited has gone on, or
    // has been restarted. No order holds for them.
    unsigned late_per_10k = 0;
    Duration late_max = seconds(20);
    bool in_order = false;
    std::uint64_t link_bytes_max = 8u << 20;  // on their way on one link; what does not fit is lost
    // What each link carries is drawn between these; 0: all that comes. Whatever is sent waits
    // until all that was sent before it is through.
    std::uint64_t bytes_per_second_min = 0;
    std::uint64_t bytes_per_second_max = 0;
  };
  // `number`: what frames_sent() was while the frame was watched.
  using Deliver = std::function<void(std::size_t from, std::size_t to, std::string frame,
                                     std::uint64_t number)>;
  // Sees every frame a machine sends, before the network decides on it.
  using Watch = std::function<void(std::size_t from, std::string_view frame)>;

  // `queue` and `trace` outlive it.
  SimNetwork(EventQueue& queue, Trace& trace, Rng rng, Options options);

  // Machines are numbered in the order of this call.
  void add_machine(std::string address);
  // From now on the machine is reached at another address, and nobody at its old one.
  void move_machine(std::size_t number, std::string address);
  // From now on each of the two is reached where the other one was.
  void trade_addresses(std::size_t one, std::size_t other);
  // Returns the previous function, so that the new one can pass frames on to it.
  Deliver on_deliver(Deliver deliver) { return std::exchange(deliver_, std::move(deliver)); }
  void watch(Watch watch) { watch_ = std::move(watch); }

  void send(std::size_t from, const std::string& address, std::string frame);

  // Cuts or mends one direction. `fault` is the type of the trace event.
  void set_cut(std::size_t from, std::size_t to, bool cut, std::string_view fault = "link_cut");
  [[nodiscard]] bool is_cut(std::size_t from, std::size_t to) const;
  // Cuts both directions between the two sides (bit i: machine i is on the left).
  void split(std::uint64_t left);
  // Frames sent over the link before `until` leave at `until`.
  void clog(std::size_t from, std::size_t to, TimePoint until);
  // All links whole, nothing clogged; loss, doubling, stragglers, slowness and the links' own
  // delays end too if `calm`.
  void heal(bool calm);
  // For frames to come; links keep their speed.
  void set_options(const Options& options) { options_ = options; }
  // For scenarios: gives every link half of this as its own delay.
  void set_round_trip(Duration round_trip);
  void reseed(std::uint64_t salt) {
    rng_ = rng_.derive("reseed", salt);
    late_ = late_.derive("reseed", salt);
  }

  [[nodiscard]] std::size_t machines() const { return addresses_.size(); }
  [[nodiscard]] std::uint64_t frames_sent() const { return frames_sent_; }

 private:
  struct Link {
    bool cut = false;
    std::int64_t distance = 0;  // Its own delay, in thousandths of the longest.
    TimePoint clogged_until{};
    std::uint64_t bytes_per_second = 0;
    TimePoint free_at{};  // a slow link has carried what it was given
    TimePoint last_delivery{};
    std::uint64_t bytes = 0;
  };
  Link& link(std::size_t from, std::size_t to) { return links_[from * 64 + to]; }
  void launch(std::size_t from, std::size_t to, std::shared_ptr<const std::string> frame);
  void repeat_late(std::size_t from, std::size_t to, std::shared_ptr<const std::string> frame);
  Duration draw_delay();
  // When a frame that is given to a link now has left it.
  TimePoint through(Link& way, std::size_t bytes) const;

  EventQueue& queue_;
  Trace& trace_;
  Rng rng_;
  Rng late_;
  Options options_;
  Deliver deliver_;
  Watch watch_;
  std::map<std::string, std::size_t> addresses_;
  std::vector<Link> links_;
  std::uint64_t frames_sent_ = 0;
};

// env::Peers of one machine.
class SimPeers final : public env::Peers {
 public:
  SimPeers(SimNetwork& network, std::size_t self) : network_(network), self_(self) {}
  void send(const std::string& address, std::string frame) override {
    if (!is_closed_) network_.send(self_, address, std::move(frame));
  }
  // The process has died, so what its objects send while they are destroyed reaches no peer.
  void close() { is_closed_ = true; }

 private:
  SimNetwork& network_;
  std::size_t self_;
  bool is_closed_ = false;
};

}  // namespace lockstep::sim
