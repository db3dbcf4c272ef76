// Trace: what happened in a simulated run, in order, as a running hash, and as text for a person
// who replays one seed. The hash covers every event, message, disk operation and answer: two runs
// of one seed must agree in it, whatever compiler or sanitizer built them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "base/time.h"
#include "sim/machine/signs.h"

namespace lockstep::sim {

class Trace {
 public:
  // Called with one complete line when text is wanted.
  using Sink = std::function<void(std::string_view line)>;

  void want_text(Sink sink) { sink_ = std::move(sink); }
  [[nodiscard]] bool has_text() const { return static_cast<bool>(sink_); }

  // The virtual time that the next records belong to.
  void set_time(TimePoint now);
  // Records a fact of the run: a literal name and two numbers.
  void add(std::string_view what, std::uint64_t a = 0, std::uint64_t b = 0);
  // Records bytes: a frame, a page written, an answer.
  void add_bytes(std::string_view what, std::uint64_t number, std::string_view bytes);
  // Text only; not hashed. Callers build the text only if has_text().
  void say(std::string_view text);

  // Counts a sign; not hashed.
  void count(Sign sign) { ++signs_[static_cast<std::size_t>(sign)]; }
  [[nodiscard]] const Signs& signs() const { return signs_; }

  [[nodiscard]] std::uint64_t hash() const { return hash_.value() ^ numbers_; }
  [[nodiscard]] std::uint64_t records() const { return records_; }

 private:
  void mix(std::uint64_t number);

  RunningHash hash_;
  std::uint64_t numbers_ = 0;  // all so far, mixed
  std::uint64_t records_ = 0;
  Signs signs_{};
  TimePoint now_{};
  Sink sink_;
};

// "12.345678": seconds of virtual time, for lines that people read.
std::string seconds_text(TimePoint time);

}  // namespace lockstep::sim
