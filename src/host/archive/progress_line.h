// Shows the progress of `lockstep restore` on standard error: one line that is redrawn on a
// terminal, or else a line every 10 s. It shows nothing for the first 2 s.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace lockstep::host {

class ProgressLine {
 public:
  ProgressLine();
  ~ProgressLine();
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  // `total` is 0 if it is unknown. The call is cheap.
  void show(std::string_view phase, std::uint64_t done = 0, std::uint64_t total = 0);
  // Removes the line until the next show(), so that other text can be printed.
  void clear();

 private:
  void draw(const std::stop_token& stop);

  const bool is_terminal_;
  std::mutex mutex_;  // Guards the next four.
  std::string phase_;
  std::uint64_t done_ = 0;
  std::uint64_t total_ = 0;
  bool is_drawn_ = false;
  std::condition_variable_any wake_;
  std::jthread thread_;
};

}  // namespace lockstep::host
