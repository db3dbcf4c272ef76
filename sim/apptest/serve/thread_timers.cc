#include "sim/apptest/serve/thread_timers.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/futex.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <utility>

#include "sim/apptest/serve/descriptor.h"

namespace lockstep::sim {
namespace {

// A longer timeout counts as none. It could overflow a Duration.
constexpr std::int64_t kTimeoutSecondsMax = 10'000'000;

// Interprets the arguments of the system call in which a thread is blocked.
class BlockedCall {
 public:
  // `line` has the call's number in decimal, followed by its arguments in hexadecimal.
  BlockedCall(const std::string& thread, const std::string& line, Duration now)
      : thread_(thread), now_(now) {
    char* rest = nullptr;
    number_ = std::strtol(line.c_str(), &rest, 10);
    if (rest == line.c_str()) number_ = -1;  // The line says "running".
    for (std::uint64_t& argument : arguments_) argument = std::strtoull(rest, &rest, 16);
  }

  [[nodiscard]] Timers timers() const {
    switch (number_) {
      case SYS_nanosleep:
        return {.sleep = from_timespec(0)};
      case SYS_clock_nanosleep:
        return {.sleep = (arguments_[1] & TIMER_ABSTIME) != 0
                             ? from_timespec(2, static_cast<clockid_t>(arguments_[0]))
                             : from_timespec(2)};
      case SYS_pselect6:
        return {.sleep = arguments_[0] == 0 ? from_timespec(4) : std::nullopt};
      case SYS_futex:
        return {.wait = of_futex()};
      case SYS_ppoll:
        return of_poll(from_timespec(2));
#ifdef SYS_poll  // arm64 has only the newer forms of these two.
      case SYS_poll:
        return of_poll(from_milliseconds(2));
      case SYS_epoll_wait:
#endif
      case SYS_epoll_pwait:
        return {.wait = from_milliseconds(3)};
      case SYS_epoll_pwait2:
        return {.wait = from_timespec(3)};
      default:
        return {};
    }
  }

 private:
  template <class Value>
  [[nodiscard]] std::optional<Value> pointed_to(std::size_t argument) const {
    if (arguments_.at(argument) == 0) return std::nullopt;
    const Descriptor memory(::open((thread_ + "/mem").c_str(), O_RDONLY | O_CLOEXEC));
    Value value{};
    const ssize_t count =
        ::pread(memory.get(), &value, sizeof value, static_cast<off_t>(arguments_.at(argument)));
    return std::cmp_equal(count, sizeof value) ? std::optional(value) : std::nullopt;
  }

  // With a clock, the argument points to an absolute time.
  [[nodiscard]] std::optional<Duration> from_timespec(std::size_t argument,
                                                      std::optional<clockid_t> clock = {}) const {
    const auto time = pointed_to<timespec>(argument);
    timespec base{};
    if (!time || (clock && ::clock_gettime(*clock, &base) != 0)) return std::nullopt;
    // The thread may have woken and reused that memory.
    if (time->tv_sec < 0 || time->tv_sec - base.tv_sec > kTimeoutSecondsMax || time->tv_nsec < 0 ||
        std::chrono::nanoseconds(time->tv_nsec) >= seconds(1))
      return std::nullopt;
    return now_ + seconds(time->tv_sec - base.tv_sec) +
           std::chrono::nanoseconds(time->tv_nsec - base.tv_nsec);
  }

  [[nodiscard]] std::optional<Duration> from_milliseconds(std::size_t argument) const {
    const auto timeout = static_cast<std::int32_t>(arguments_.at(argument));
    return timeout < 0 ? std::nullopt : std::optional(now_ + milliseconds(timeout));
  }

  [[nodiscard]] std::optional<Duration> of_futex() const {
    const auto operation = static_cast<int>(arguments_[1]);
    if ((operation & FUTEX_CMD_MASK) == FUTEX_WAIT) return from_timespec(3);
    if ((operation & FUTEX_CMD_MASK) != FUTEX_WAIT_BITSET) return std::nullopt;
    return from_timespec(
        3, (operation & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC);
  }

  [[nodiscard]] Timers of_poll(std::optional<Duration> deadline) const {
    if (arguments_[1] == 0) return {.sleep = deadline};
    const auto polled = deadline && arguments_[1] == 1 ? pointed_to<pollfd>(0) : std::nullopt;
    struct stat file{};
    if (!polled || ::stat(fmt::format("{}/fd/{}", thread_, polled->fd).c_str(), &file) != 0)
      return {};
    return {.socket = S_ISSOCK(file.st_mode) ? deadline : std::nullopt};
  }

  const std::string& thread_;
  Duration now_;
  long number_ = -1;
  std::array<std::uint64_t, 6> arguments_{};
};

}  // namespace

void Timers::merge(const Timers& other) {
  for (const auto kind : {&Timers::sleep, &Timers::wait, &Timers::socket})
    if (other.*kind && (!(this->*kind) || other.*kind < this->*kind)) this->*kind = other.*kind;
}

Timers timers_of(const std::string& thread, Duration now) {
  if (const std::string line = read_proc_file(thread + "/syscall"); !line.empty())
    return BlockedCall(thread, line, now).timers();
  return read_proc_file(thread + "/wchan").contains("nanosleep") ? Timers{.sleep = now} : Timers{};
}

std::string read_proc_file(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 4'096> buffer;
  const ssize_t count = file.get() < 0 ? 0 : ::read(file.get(), buffer.data(), buffer.size());
  return {buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(count, 0))};
}

}  // namespace lockstep::sim
