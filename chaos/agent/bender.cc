#include "chaos/agent/bender.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <new>

#include "base/check.h"

namespace lockstep::chaos {
namespace {

std::int64_t boot_now() {
  timespec t{};
  ::clock_gettime(CLOCK_BOOTTIME, &t);
  return Duration(seconds(t.tv_sec) + nanoseconds(t.tv_nsec)).count();
}

// What has been gained so far is kept, and counts from now.
Bend from_now(Bend bend) {
  const std::int64_t now = boot_now();
  bend.boot_ahead = bend.boot_ahead_at(now);
  bend.since = now;
  return bend;
}

std::int64_t in_ms(std::int64_t ns) {
  return ns / Duration(milliseconds(1)).count();
}

}  // namespace

Bender::Bender() : descriptor_(::memfd_create("bend", MFD_CLOEXEC)) {
  CHECK(descriptor_ >= 0 && ::ftruncate(descriptor_, sizeof(SharedBend)) == 0);
  void* const memory =
      ::mmap(nullptr, sizeof(SharedBend), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor_, 0);
  CHECK(memory != MAP_FAILED);
  shared_ = new (memory) SharedBend;
  ::setenv(kBendVariable, std::to_string(descriptor_).c_str(), 1);
}

Bender::~Bender() {
  ::unsetenv(kBendVariable);
  ::munmap(shared_, sizeof(SharedBend));
  ::close(descriptor_);
}

bool Bender::can_bend(const std::string& program) {
  // Piece by piece: most of a program is for debuggers, and lies behind its texts.
  const std::string_view name = kBendVariable;
  std::ifstream file(program, std::ios::binary);
  std::string piece(1u << 16, '\0');
  while (file) {
    std::copy(piece.end() - std::ssize(name), piece.end(), piece.begin());
    file.read(piece.data() + name.size(), std::ssize(piece) - std::ssize(name));
    if (piece.contains(name)) return true;
  }
  return false;
}

std::string Bender::put(const Bend& bend) {
  shared_->write(bend);
  const Bend now = this->bend();
  return fmt::format("clock offset {} ms, strobe {} ms, drift {} ms/s, sync delay {} ms",
                     in_ms(now.boot_ahead + now.wall_ahead), in_ms(now.strobe), now.drift,
                     in_ms(now.sync_delay));
}

std::string Bender::set_wall(Duration ahead) {
  Bend next = from_now(bend());
  next.wall_ahead = ahead.count() - next.boot_ahead;
  return put(next);
}

std::string Bender::strobe(Duration ahead, Duration half) {
  Bend next = bend();
  next.strobe = ahead.count();
  next.strobe_half = half.count();
  return put(next);
}

Result<std::string> Bender::set_drift(std::int64_t ms_per_second) {
  if (ms_per_second < -900 || ms_per_second > 9000)
    return fail(Errc::invalid, "clock drift must be between -900 and 9000 ms/s");
  Bend next = from_now(bend());
  next.drift = ms_per_second;
  return put(next);
}

std::string Bender::leap(Duration ahead) {
  Bend next = from_now(bend());
  next.boot_ahead += ahead.count();
  return put(next);
}

std::string Bender::slow_syncs(Duration delay) {
  Bend next = bend();
  next.sync_delay = delay.count();
  return put(next);
}

Result<std::string> Bender::set_trap(const std::string& point) {
  const auto found = std::ranges::find(kCrashPoints, point, &CrashPoint::name);
  if (found == kCrashPoints.end()) return fail(Errc::invalid, "unknown crash point " + point);
  shared_->trap = static_cast<int>(found - kCrashPoints.begin());
  return "crash point set: " + point;
}

Result<std::string> Bender::heal() {
  const Bend bent = from_now(bend());
  const Bend right{
      .boot_ahead = bent.boot_ahead, .since = bent.since, .wall_ahead = -bent.boot_ahead};
  shared_->write(right);
  if (bend() != right) return fail(Errc::io, "the clock faults could not be cleared");
  return "clock faults and sync delay cleared";
}

}  // namespace lockstep::chaos
