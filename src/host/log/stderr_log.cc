#include "host/log/stderr_log.h"

#include <fmt/format.h>
#include <limits.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include <string>
#include <utility>

#include "api/json/json_object.h"
#include "api/text/user_text.h"

namespace lockstep::host {

namespace {

std::string_view name_of(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return "DEBUG";
    case LogLevel::info:
      return "INFO";
    case LogLevel::warning:
      return "WARN";
    case LogLevel::error:
      return "ERROR";
  }
  return "?";
}

// So long a line finds room in a pipe that has any (pipe(7)).
constexpr std::size_t kLineBytesMax = PIPE_BUF;

// False, and nothing is written, if it would have to wait.
bool put(const std::string& line) {
  pollfd out{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (::poll(&out, 1, 0) == 0) return false;
  // A lost log line is no reason to stop serving.
  (void)!::write(STDERR_FILENO, line.data(), line.size());
  return true;
}

}  // namespace

std::string StderrLog::print(LogLevel level, std::string_view module,
                             std::string_view message) const {
  timespec now{};
  (void)::clock_gettime(CLOCK_REALTIME, &now);
  tm parts{};
  (void)::gmtime_r(&now.tv_sec, &parts);
  const std::string time = fmt::format(
      "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", parts.tm_year + 1900, parts.tm_mon + 1,
      parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec, now.tv_nsec / 1'000'000);
  if (format_ == LogFormat::text)
    return fmt::format("{} {} [{}] {}\n", time, name_of(level), module, message);
  return api::JsonObject()
             .text("time", time)
             .text("level", name_of(level))
             .text("module", module)
             .text("message", message)
             .print() +
         "\n";
}

void StderrLog::write(LogLevel level, std::string_view module, std::string_view line) {
  const bool raft = module == "raft" || module.starts_with("raft/");
  if (level < (raft ? levels_.raft : levels_.general)) return;
  std::string_view message = line.substr(0, kLineBytesMax);
  std::string text = print(level, module, api::escape_controls(message));
  while (text.size() > kLineBytesMax && !message.empty()) {
    message = message.substr(0, message.size() / 2);
    text = print(level, module, api::escape_controls(message) + " ...");
  }
  const std::scoped_lock lock(mutex_);
  if (held_) return held_->push_back(std::move(text));
  emit(text);
}

void StderrLog::hold() {
  const std::scoped_lock lock(mutex_);
  if (!held_) held_.emplace();
}

void StderrLog::release() {
  const std::scoped_lock lock(mutex_);
  if (!held_) return;
  for (const std::string& text : *held_) emit(text);
  held_.reset();
}

// The caller holds the mutex.
void StderrLog::emit(const std::string& text) {
  if (lost_ > 0 &&
      put(print(
          LogLevel::warning, "log",
          std::to_string(lost_) +
              " lines before this one were dropped because standard error was not being read")))
    lost_ = 0;
  if (lost_ > 0 || !put(text)) ++lost_;
}

}  // namespace lockstep::host
