#include "host/cli/patience.h"

#include <cstdio>
#include <utility>

namespace lockstep::host {

namespace {

constexpr auto kInterval = std::chrono::seconds(5);

}  // namespace

Patience::Patience(std::string name)
    : name_(std::move(name)),
      since_(std::chrono::steady_clock::now()),
      thread_([this] { tell(); }) {}

Patience::~Patience() {
  {
    const std::lock_guard lock(mutex_);
    is_over_ = true;
  }
  over_.notify_one();
  thread_.join();
}

void Patience::begin(const std::string& phase) {
  const std::lock_guard lock(mutex_);
  phase_ = phase;
  since_ = std::chrono::steady_clock::now();
}

void Patience::tell() {
  std::unique_lock lock(mutex_);
  while (!over_.wait_for(lock, kInterval, [this] { return is_over_; })) {
    const auto lasted = std::chrono::steady_clock::now() - since_;
    const long long seconds = std::chrono::duration_cast<std::chrono::seconds>(lasted).count();
    if (seconds > 0)
      std::fprintf(stderr, "%s: %s (%lld s)\n", name_.c_str(), phase_.c_str(), seconds);
  }
}

}  // namespace lockstep::host
