// In place of src/host/os/hardware.cc in a lockstepd for chaos: clocks and disk are as wrong as the
// node's agent wants them.
#include "host/os/hardware.h"

#include <fnmatch.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "base/check.h"
#include "chaos/shim/bend.h"

namespace lockstep::host {
namespace {

using chaos::Bend;
using chaos::SharedBend;

// nullptr: nobody wants anything to be wrong.
SharedBend* shared() {
  static SharedBend* const found = []() -> SharedBend* {
    const char* const name = std::getenv(chaos::kBendVariable);
    if (name == nullptr) return nullptr;
    void* const memory =
        ::mmap(nullptr, sizeof(SharedBend), PROT_READ | PROT_WRITE, MAP_SHARED, std::atoi(name), 0);
    CHECK(memory != MAP_FAILED);
    return static_cast<SharedBend*>(memory);
  }();
  return found;
}

Bend bend() {
  const SharedBend* const from = shared();
  return from != nullptr ? from->read() : Bend{};
}

std::int64_t read_clock(clockid_t clock) {
  timespec t{};
  CHECK(::clock_gettime(clock, &t) == 0);
  return Duration(seconds(t.tv_sec) + nanoseconds(t.tv_nsec)).count();
}

// The whole process stands still, so that the agent can choose how it ends.
void pass_point(int descriptor, bool synced) {
  int trap = shared() != nullptr ? shared()->trap.load() : SharedBend::kNoTrap;
  if (trap < 0) return;
  const chaos::CrashPoint& point = chaos::kCrashPoints.at(static_cast<std::size_t>(trap));
  std::error_code ignored;
  const auto file =
      std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), ignored);
  if (point.synced != synced || ::fnmatch(point.file, file.filename().c_str(), 0) != 0) return;
  if (shared()->trap.compare_exchange_strong(trap, SharedBend::kSprung)) std::raise(SIGSTOP);
}

}  // namespace

// Where the agent changes the rate between our look at the clock and at the bend, the difference
// could go back by a little; no monotonic clock does.
TimePoint boot_time() {
  static std::atomic<std::int64_t> latest = 0;
  const std::int64_t real = read_clock(CLOCK_BOOTTIME);
  const std::int64_t bent = real + bend().boot_ahead_at(real);
  std::int64_t before = latest;
  while (before < bent && !latest.compare_exchange_weak(before, bent)) {
  }
  return TimePoint(Duration(std::max(before, bent)));
}

WallTime wall_time() {
  const std::int64_t ahead = bend().wall_ahead_at(read_clock(CLOCK_BOOTTIME));
  return {(read_clock(CLOCK_REALTIME) + ahead) / Duration(milliseconds(1)).count()};
}

Duration timer_time(Duration boot) {
  return boot / (1000 + bend().drift) * 1000;
}

int sync_data(int descriptor) {
  if (const Duration delay(bend().sync_delay); delay > Duration()) {
    std::this_thread::sleep_for(delay);
    ++shared()->slow_syncs;
  }
  pass_point(descriptor, false);
  const int result = ::fdatasync(descriptor);
  if (result == 0) pass_point(descriptor, true);
  return result;
}

}  // namespace lockstep::host
