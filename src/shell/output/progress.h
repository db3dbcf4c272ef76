// Progress: a line on the terminal that tells how far a long transfer is, and is gone at its end.
// Nothing for what is quickly done, nor where no person looks.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace lockstep::shell {

class Progress {
 public:
  // `total`, in bytes, may be 0: not known.
  explicit Progress(std::string what, std::uint64_t total = 0);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void set_total(std::uint64_t bytes) { total_ = bytes; }
  void add(std::uint64_t bytes);

 private:
  using Clock = std::chrono::steady_clock;

  std::string what_;
  std::uint64_t total_;
  std::uint64_t done_ = 0;
  bool seen_;
  bool shown_ = false;
  Clock::time_point begun_ = Clock::now();
  Clock::time_point next_;
};

// One line of it: "backup  45% of 1.2 GiB, 80.5 MiB/s". Pure.
std::string progress_line(const std::string& what, std::uint64_t done, std::uint64_t total,
                          double seconds);

}  // namespace lockstep::shell
