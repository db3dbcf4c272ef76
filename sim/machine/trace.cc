#include "sim/machine/trace.h"

#include <fmt/format.h>

namespace lockstep::sim {

// Far cheaper than a call of the hash. Each step is one to one, so no difference is lost in it.
void Trace::mix(std::uint64_t number) {
  numbers_ = (numbers_ ^ number) * 0x9e3779b97f4a7c15;
  numbers_ ^= numbers_ >> 29;
}

void Trace::set_time(TimePoint now) {
  // Two runs that should be one are told apart at the first event that differs.
  if (sink_) say(fmt::format("hash {:016x}", hash()));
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

void Trace::say(std::string_view text) {
  if (sink_) sink_(fmt::format("{} {}", seconds_text(now_), text));
}

std::string seconds_text(TimePoint time) {
  const auto us = std::chrono::duration_cast<microseconds>(time.time_since_epoch()).count();
  return fmt::format("{}.{:06}", us / 1'000'000, us % 1'000'000);
}

}  // namespace lockstep::sim
