// QuietLog: a log for what strangers can cause as often as they like. It passes on so many lines a
// minute, and says how many more there were. Turns.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/log.h"
#include "env/clock.h"

namespace lockstep::host {

class QuietLog final : public LogSink {
 public:
  // Both outlive it.
  QuietLog(LogSink& log, const env::Clock& clock) : log_(log), clock_(clock) {}

  void write(LogLevel level, std::string_view module, std::string_view line) override {
    if (clock_.now() >= minute_end_) {
      if (left_out_ > 0)
        log_.write(LogLevel::warning, module,
                   std::to_string(left_out_) + " similar log lines were suppressed (the limit is " +
                       std::to_string(kLinesMax) + " a minute)");
      left_out_ = 0;
      written_ = 0;
      minute_end_ = clock_.now() + seconds(60);
    }
    if (written_ >= kLinesMax) {
      ++left_out_;
      return;
    }
    ++written_;
    log_.write(level, module, line);
  }

 private:
  static constexpr unsigned kLinesMax = 30;

  LogSink& log_;
  const env::Clock& clock_;
  TimePoint minute_end_{};
  unsigned written_ = 0;
  std::uint64_t left_out_ = 0;
};

}  // namespace lockstep::host
