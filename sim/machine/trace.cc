#include "sim/machine/trace.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {

Trace::Trace() : causes_(std::make_unique<CauseLedger>(now_)) {}

Trace::~Trace() = default;

// Far cheaper than a call of the hash. Each step is one to one, so no difference is lost in it.
void Trace::mix(std::uint64_t number) {
  numbers_ = (numbers_ ^ number) * 0x9e3779b97f4a7c15;
  numbers_ ^= numbers_ >> 29;
}

void Trace::set_time(TimePoint now) {
  if (hook_) hook_(now);
  if (sink_) {
    // Two runs that should be one are told apart at the first event that differs.
    emit(EventKind::hash, "step", kCluster, {{"value", fmt::format("{:016x}", hash())}});
    for (; !heals_.empty() && heals_.front().time <= now; heals_.erase(heals_.begin())) {
      heals_.front().step = step_;
      sink_(heals_.front());
    }
  }
  ++step_;
  now_ = now;
  mix(static_cast<std::uint64_t>(now.time_since_epoch().count()));
}

void Trace::add(std::string_view what, std::uint64_t a, std::uint64_t b) {
  hash_.add(what);
  mix(a);
  mix(b);
  ++records_;
}

void Trace::add_bytes(std::string_view what, std::uint64_t number, std::string_view bytes) {
  hash_.add(what);
  mix(number);
  mix(hash64(bytes));
  ++records_;
}

void Trace::name_node(std::size_t number, std::string name) {
  names_.resize(std::max(names_.size(), number + 1));
  names_[number] = std::move(name);
}

std::string Trace::node_name(std::size_t number) const {
  return number < names_.size() ? names_[number] : "";
}

void Trace::emit(EventKind kind, std::string_view type, std::size_t node, TraceFields fields) {
  if (sink_) sink_({step_, now_, kind, std::string(type), node_name(node), std::move(fields)});
}

void Trace::emit_fault_until(TimePoint end, std::string_view type, std::size_t node,
                             TraceFields fields) {
  if (!sink_) return;
  TraceEvent heal{0, end, EventKind::heal, std::string(type), node_name(node), fields};
  std::erase_if(heals_, [&heal](const TraceEvent& other) {
    return other.type == heal.type && other.node == heal.node && other.fields == heal.fields;
  });
  const auto place = std::ranges::upper_bound(heals_, end, {}, &TraceEvent::time);
  heals_.insert(place, std::move(heal));
  fields.emplace_back("duration", end - now_);
  emit(EventKind::fault, type, node, std::move(fields));
}

void Trace::end_faults(std::string_view type) {
  for (const TraceEvent& heal : heals_)
    if (sink_ && heal.type == type)
      sink_({step_, now_, EventKind::heal, heal.type, heal.node, heal.fields});
  std::erase_if(heals_, [type](const TraceEvent& heal) { return heal.type == type; });
}

std::string seconds_text(TimePoint time) {
  const auto us = std::chrono::duration_cast<microseconds>(time.time_since_epoch()).count();
  return fmt::format("{}.{:06}", us / 1'000'000, us % 1'000'000);
}

}  // namespace lockstep::sim
