#include "client/stream/backoff.h"

#include <poll.h>

#include <algorithm>
#include <random>
#include <tuple>

#include "client/socket.h"

namespace lockstep::client {

bool Backoff::wait(int stop) {
  const auto now = std::chrono::steady_clock::now();
  if (!deadline_) deadline_ = now + timeout_;
  if (now >= *deadline_) return false;
  if (pause_ > Duration{}) {
    std::random_device jitter;
    const Duration pause(std::uniform_int_distribution(pause_.count() / 2, pause_.count())(jitter));
    std::ignore = wait_for(stop, POLLIN, {.silence = std::min<Duration>(pause, *deadline_ - now)});
  }
  pause_ = std::clamp<Duration>(2 * pause_, milliseconds(10), milliseconds(500));
  return !is_readable(stop);
}

}  // namespace lockstep::client
