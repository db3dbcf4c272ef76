#include "host/os/hardware.h"

#include <time.h>
#include <unistd.h>

#include "base/check.h"

namespace lockstep::host {

TimePoint boot_time() {
  timespec t{};
  CHECK(::clock_gettime(CLOCK_BOOTTIME, &t) == 0);
  return TimePoint(seconds(t.tv_sec) + nanoseconds(t.tv_nsec));
}

WallTime wall_time() {
  timespec t{};
  CHECK(::clock_gettime(CLOCK_REALTIME, &t) == 0);
  return {static_cast<std::int64_t>(t.tv_sec) * 1000 + t.tv_nsec / 1'000'000};
}

Duration timer_time(Duration boot) {
  return boot;
}

int sync_data(int descriptor) {
  return ::fdatasync(descriptor);
}

}  // namespace lockstep::host
