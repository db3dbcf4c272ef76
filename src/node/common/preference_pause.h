// PreferencePause is the time for which the leader makes no transfer to a preferred leader.
//
// It is not in the log, because a leader that steps down often cannot write there. Every member
// keeps the newest pause that it has heard of and passes it on in its probe replies. A pause
// therefore survives changes of leader and restarts, unless all members restart together. A
// process also keeps it while its node reopens. Only durations are sent, so the clocks need not
// agree.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/time.h"
#include "wire/frames.h"

namespace lockstep::node {

class PreferencePause {
 public:
  static constexpr Duration kFirst = seconds(30);
  static constexpr std::uint8_t kLevelMax = 7;  // A pause of this level lasts 32 minutes.
  // A pause that begins this long after the end of the previous one lasts kFirst again.
  static constexpr Duration kForgottenAfter = std::chrono::minutes(30);

  // Begins a pause that is twice as long as the previous one.
  void begin(TimePoint now);
  // Ends the pause and the doubling.
  void clear(TimePoint now);
  [[nodiscard]] Duration left(TimePoint now) const;

  void add_to(wire::PreferenceReport& report, TimePoint now) const;
  // Adopts the pause of another member if it is newer.
  void merge(const wire::PreferenceReport& report, TimePoint now);

 private:
  [[nodiscard]] Duration length() const;

  std::uint64_t serial_ = 0;  // Each begin() and clear() in the cluster raises it.
  std::uint8_t level_ = 0;    // 0: there is no pause. Each further level doubles the length.
  TimePoint began_{};
};

// A duration as a PreferenceReport has it. Longer ones than 49 days are cut to that.
std::uint32_t reported_ms(Duration duration);

}  // namespace lockstep::node
