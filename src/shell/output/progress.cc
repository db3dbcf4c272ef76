#include "shell/output/progress.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

namespace lockstep::shell {
namespace {

constexpr auto kQuiet = std::chrono::milliseconds(500);
constexpr auto kPause = std::chrono::milliseconds(200);

std::string in_bytes(double bytes) {
  constexpr std::array kUnits{"B", "KiB", "MiB", "GiB", "TiB"};
  std::size_t unit = 0;
  while (bytes >= 1024 && unit + 1 < kUnits.size()) {
    bytes /= 1024;
    ++unit;
  }
  char text[64];
  std::snprintf(text, sizeof text, unit == 0 ? "%.0f %s" : "%.1f %s", bytes, kUnits[unit]);
  return text;
}

}  // namespace

std::string progress_line(const std::string& what, std::uint64_t done, std::uint64_t total,
                          double seconds) {
  std::string line = what + "  ";
  if (total > 0) {
    line += std::to_string(std::min<std::uint64_t>(done, total) * 100 / total) + "% of " +
            in_bytes(static_cast<double>(total));
  } else {
    line += in_bytes(static_cast<double>(done));
  }
  if (seconds > 0) line += ", " + in_bytes(static_cast<double>(done) / seconds) + "/s";
  return line;
}

Progress::Progress(std::string what, std::uint64_t total)
    : what_(std::move(what)),
      total_(total),
      seen_(::isatty(STDERR_FILENO) == 1),
      next_(begun_ + kQuiet) {}

Progress::~Progress() {
  if (shown_) std::fputs("\r\x1b[K", stderr);
}

void Progress::add(std::uint64_t bytes) {
  done_ += bytes;
  if (!seen_) return;
  const auto now = Clock::now();
  if (now < next_) return;
  next_ = now + kPause;
  shown_ = true;
  const double seconds = std::chrono::duration<double>(now - begun_).count();
  std::fprintf(stderr, "\r\x1b[K%s", progress_line(what_, done_, total_, seconds).c_str());
}

}  // namespace lockstep::shell
