// Patience: tells a person who waits what is being done, in a line every few seconds, for as long
// as it lasts. What is done quickly is not told.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

namespace lockstep::host {

class Patience {
 public:
  // Lines go to standard error, after `name` and a colon.
  explicit Patience(std::string name);
  ~Patience();
  Patience(const Patience&) = delete;
  Patience& operator=(const Patience&) = delete;

  // This is done from now on. Any thread.
  void begin(const std::string& phase);

 private:
  void tell();

  const std::string name_;
  std::mutex mutex_;
  std::condition_variable over_;
  bool is_over_ = false;
  std::string phase_;
  std::chrono::steady_clock::time_point since_;
  std::thread thread_;  // last: it uses the others
};

}  // namespace lockstep::host
