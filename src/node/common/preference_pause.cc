#include "node/common/preference_pause.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"

namespace lockstep::node {

std::uint32_t reported_ms(Duration duration) {
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(duration / milliseconds(1), 0, UINT32_MAX));
}

Duration PreferencePause::length() const {
  return level_ == 0 ? Duration::zero() : kFirst * (std::int64_t{1} << (level_ - 1U));
}

void PreferencePause::begin(TimePoint now) {
  if (now - began_ >= length() + kForgottenAfter || LOCKSTEP_BUG(preference_pause_constant))
    level_ = 0;
  if (level_ < kLevelMax) ++level_;
  ++serial_;
  began_ = now;
}

void PreferencePause::clear(TimePoint now) {
  level_ = 0;
  ++serial_;
  began_ = now;
}

Duration PreferencePause::left(TimePoint now) const {
  return std::max(length() - (now - began_), Duration::zero());
}

void PreferencePause::add_to(wire::PreferenceReport& report, TimePoint now) const {
  report.pause_serial = serial_;
  report.pause_level = level_;
  report.pause_age_ms = level_ == 0 ? 0 : reported_ms(now - began_);
}

void PreferencePause::merge(const wire::PreferenceReport& report, TimePoint now) {
  const std::uint8_t level = std::min(report.pause_level, kLevelMax);
  // Two members that were cut off from each other can use the same serial. The longer pause wins.
  if (std::pair(report.pause_serial, level) <= std::pair(serial_, level_)) return;
  serial_ = report.pause_serial;
  level_ = level;
  began_ = now - milliseconds(report.pause_age_ms);
}

}  // namespace lockstep::node
