#include "sim/machine/network.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/trace_raft.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kMachinesMax = 64;
constexpr std::int64_t kFarthest = 1'000;

}  // namespace

SimNetwork::SimNetwork(EventQueue& queue, Trace& trace, Rng rng, Options options)
    : queue_(queue),
      trace_(trace),
      rng_(rng),
      late_(rng.derive("late")),
      options_(options),
      links_(kMachinesMax * kMachinesMax) {
  Rng distances = rng.derive("distances");
  for (Link& each : links_)
    each.distance = static_cast<std::int64_t>(distances.between(0, kFarthest));
  if (options_.bytes_per_second_max == 0) return;
  Rng speeds = rng.derive("speeds");
  for (Link& each : links_)
    each.bytes_per_second =
        speeds.between(options_.bytes_per_second_min, options_.bytes_per_second_max);
}

void SimNetwork::add_machine(std::string address) {
  CHECK(addresses_.size() < kMachinesMax);
  const bool fresh = addresses_.emplace(std::move(address), addresses_.size()).second;
  CHECK(fresh);
}

void SimNetwork::move_machine(std::size_t number, std::string address) {
  std::erase_if(addresses_, [number](const auto& each) { return each.second == number; });
  const bool fresh = addresses_.emplace(std::move(address), number).second;
  CHECK(fresh);
}

void SimNetwork::trade_addresses(std::size_t one, std::size_t other) {
  for (auto& [address, number] : addresses_) {
    if (number == one || number == other) number = number == one ? other : one;
  }
}

void SimNetwork::send(std::size_t from, const std::string& address, std::string frame) {
  trace_.add_bytes("send", from, frame);
  ++frames_sent_;
  const auto found = addresses_.find(address);
  if (trace_.enabled() && found != addresses_.end())
    trace_send(trace_, from, found->second, {frame, frames_sent_});
  else if (trace_.enabled())
    trace_unreachable(trace_, from, address, {frame, frames_sent_});
  if (watch_) watch_(from, frame);
  // Legal: an address that nobody listens at.
  if (found == addresses_.end()) return trace_.causes().note(CauseKind::lost_message, {from});
  const std::size_t to = found->second;
  const bool is_cut = link(from, to).cut;
  if (is_cut || rng_.chance(options_.loss_per_10k, 10'000)) {
    trace_.count(is_cut ? Sign::cut_frame : Sign::lost_frame);
    trace_.causes().note(CauseKind::lost_message, {from, to});
    if (trace_.enabled())
      trace_drop(trace_, to, {frame, frames_sent_}, is_cut ? "partition" : "loss");
    // Or it was only held up, and what comes late is no copy of anything.
    if (late_.chance(4 * options_.late_per_10k, 10'000))
      repeat_late(from, to, std::make_shared<const std::string>(std::move(frame)));
    return;
  }
  const bool twice = rng_.chance(options_.double_per_10k, 10'000);
  if (twice) trace_.count(Sign::doubled_frame);
  const auto shared = std::make_shared<const std::string>(std::move(frame));
  launch(from, to, shared);
  if (twice) launch(from, to, shared);
  if (late_.chance(options_.late_per_10k, 10'000)) repeat_late(from, to, shared);
}

void SimNetwork::repeat_late(std::size_t from, std::size_t to,
                             std::shared_ptr<const std::string> frame) {
  const Duration wait(late_.below(static_cast<std::uint64_t>(options_.late_max.count())));
  queue_.after(wait, [this, from, to, number = frames_sent_, frame = std::move(frame)] {
    if (link(from, to).cut || options_.late_per_10k == 0) return;
    trace_.add("deliver late", from, to);
    trace_.count(Sign::late_frame);
    deliver_(from, to, *frame, number);
  });
}

Duration SimNetwork::draw_delay() {
  const auto low = static_cast<std::uint64_t>(options_.delay_min.count());
  const bool straggles = rng_.chance(options_.straggler_per_10k, 10'000);
  const Duration most =
      straggles ? std::max(options_.straggler_max, options_.delay_max) : options_.delay_max;
  return Duration(rng_.between(low, static_cast<std::uint64_t>(most.count())));
}

TimePoint SimNetwork::through(Link& way, std::size_t bytes) const {
  const TimePoint begin = std::max(queue_.now(), way.clogged_until);
  if (way.bytes_per_second == 0) return begin;
  way.free_at =
      std::max(begin, way.free_at) +
      nanoseconds(static_cast<Duration::rep>(bytes * 1'000'000'000 / way.bytes_per_second));
  return way.free_at;
}

void SimNetwork::launch(std::size_t from, std::size_t to,
                        std::shared_ptr<const std::string> frame) {
  Link& way = link(from, to);
  if (way.bytes + frame->size() > options_.link_bytes_max) {
    if (trace_.enabled()) trace_drop(trace_, to, {*frame, frames_sent_}, "link_full");
    return trace_.causes().note(CauseKind::lost_message, {from, to});
  }
  if (way.clogged_until > queue_.now()) trace_.count(Sign::clogged_frame);
  TimePoint when = through(way, frame->size()) + draw_delay() +
                   options_.round_trip_max / 2 * way.distance / kFarthest;
  if (options_.in_order) when = std::max(when, way.last_delivery);
  way.last_delivery = std::max(way.last_delivery, when);
  way.bytes += frame->size();
  const Duration delay = when - queue_.now();
  for (const CauseKind cause : {CauseKind::late_message, CauseKind::slow_step})
    trace_.causes().note_delay(cause, {from, to}, delay, delay);
  queue_.at(when, [this, from, to, number = frames_sent_, frame = std::move(frame)] {
    Link& arrived = link(from, to);
    arrived.bytes -= frame->size();
    if (arrived.cut && trace_.enabled()) trace_drop(trace_, to, {*frame, number}, "partition");
    if (arrived.cut) trace_.causes().note(CauseKind::lost_message, {from, to});
    if (arrived.cut) return trace_.count(Sign::cut_frame);
    trace_.add("deliver", from, to);
    deliver_(from, to, *frame, number);
  });
}

void SimNetwork::set_cut(std::size_t from, std::size_t to, bool cut, std::string_view fault) {
  link(from, to).cut = cut;
  trace_.emit(cut ? EventKind::fault : EventKind::heal, fault, from,
              {{"to", trace_.node_name(to)}});
}

bool SimNetwork::is_cut(std::size_t from, std::size_t to) const {
  return links_[from * kMachinesMax + to].cut;
}

void SimNetwork::split(std::uint64_t left) {
  std::string sides[2];
  for (std::size_t i = 0; trace_.enabled() && i < machines(); ++i) {
    std::string& side = sides[left >> i & 1];
    side += (side.empty() ? "" : ",") + trace_.node_name(i);
  }
  if (!sides[0].empty() && !sides[1].empty())
    trace_.emit(EventKind::fault, "partition", Trace::kCluster,
                {{"sides", sides[1] + "|" + sides[0]}});
  for (std::size_t a = 0; a < machines(); ++a) {
    for (std::size_t b = 0; b < machines(); ++b) {
      if ((left >> a & 1) != (left >> b & 1)) link(a, b).cut = true;
    }
  }
}

void SimNetwork::clog(std::size_t from, std::size_t to, TimePoint until) {
  link(from, to).clogged_until = until;
  trace_.emit_fault_until(until, "clog", from, {{"to", trace_.node_name(to)}});
}

void SimNetwork::heal(bool calm) {
  if (trace_.enabled() && std::ranges::any_of(links_, &Link::cut))
    trace_.emit(EventKind::heal, "partition", Trace::kCluster);
  trace_.end_faults("clog");
  for (Link& each : links_) {
    each.cut = false;
    each.clogged_until = TimePoint{};
    if (calm) each.bytes_per_second = 0;
  }
  if (!calm) return;
  options_.loss_per_10k = 0;
  options_.double_per_10k = 0;
  options_.late_per_10k = 0;
  options_.straggler_per_10k = 0;
  options_.round_trip_max = {};
}

void SimNetwork::set_round_trip(Duration round_trip) {
  options_.round_trip_max = round_trip;
  for (Link& each : links_) each.distance = kFarthest;
}

}  // namespace lockstep::sim
