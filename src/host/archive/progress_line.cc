#include "host/archive/progress_line.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>

#include "base/time.h"

namespace lockstep::host {

ProgressLine::ProgressLine()
    : is_terminal_(::isatty(STDERR_FILENO) == 1),
      thread_([this](const std::stop_token& stop) { draw(stop); }) {}

ProgressLine::~ProgressLine() {
  clear();
}

void ProgressLine::show(std::string_view phase, std::uint64_t done, std::uint64_t total) {
  const std::scoped_lock lock(mutex_);
  phase_ = phase;
  done_ = done;
  total_ = total;
}

void ProgressLine::clear() {
  const std::scoped_lock lock(mutex_);
  phase_.clear();
  if (is_drawn_) std::fputs("\r\x1b[K", stderr);
  is_drawn_ = false;
}

void ProgressLine::draw(const std::stop_token& stop) {
  const auto began = std::chrono::steady_clock::now();
  std::unique_lock lock(mutex_);
  Duration pause = seconds(2);
  while (!wake_.wait_for(lock, stop, pause, [&stop] { return stop.stop_requested(); })) {
    pause = is_terminal_ ? milliseconds(250) : seconds(10);
    if (phase_.empty()) continue;
    std::string line = "lockstep restore: " + phase_;
    if (total_ > 0)
      line += fmt::format(": {}%", 100 * done_ / total_);
    else if (done_ > 0)
      line += fmt::format(": {}", done_);
    line += fmt::format(" ({} s)", (std::chrono::steady_clock::now() - began) / seconds(1));
    std::fprintf(stderr, is_terminal_ ? "\r%s\x1b[K" : "%s\n", line.c_str());
    is_drawn_ = is_terminal_;
  }
}

}  // namespace lockstep::host
