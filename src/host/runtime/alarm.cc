#include "host/runtime/alarm.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

#include "base/check.h"

namespace lockstep::host {

Alarm::Alarm() : fd_(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)) {
  CHECK(fd_ >= 0);
}

Alarm::~Alarm() {
  ::close(fd_);
}

void Alarm::set(Duration from_now) {
  constexpr std::int64_t kSecond = 1'000'000'000;
  // Zero would switch it off.
  const std::int64_t ns = std::max<std::int64_t>(std::chrono::nanoseconds(from_now).count(), 1);
  const itimerspec when{.it_interval = {},
                        .it_value = {.tv_sec = ns / kSecond, .tv_nsec = ns % kSecond}};
  CHECK(::timerfd_settime(fd_, 0, &when, nullptr) == 0);
}

void Alarm::wait() {
  std::uint64_t rings = 0;
  while (::read(fd_, &rings, sizeof rings) < 0) CHECK(errno == EINTR);
}

}  // namespace lockstep::host
