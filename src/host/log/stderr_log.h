// StderrLog: the log sink of a real server. One line a message on standard error:
// "2026-01-02T03:04:05.678Z INFO [raft] elected leader of term 3", or the same as a JSON object
// with the members "time", "level", "module" and "message".
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"

namespace lockstep::host {

enum class LogFormat { text, json };

struct LogLevels {
  LogLevel general = LogLevel::info;
  LogLevel raft = LogLevel::info;  // modules "raft" and "raft/..."
};

class StderrLog final : public LogSink {
 public:
  explicit StderrLog(LogLevels levels, LogFormat format = LogFormat::text)
      : levels_(levels), format_(format) {}
  // One write(2) per line, so that lines of several processes on one terminal stay whole; one that
  // is too long for that is cut. Control characters are escaped: what a peer sends must not forge
  // lines. Where there is no room, as when nobody reads the pipe any more, lines are lost and
  // counted: no turn waits for that. Any thread.
  void write(LogLevel level, std::string_view module, std::string_view line) override;

  // Keeps lines back until release(), so that a start that fails prints only its error. Hold them
  // only briefly: they are not bounded, and are lost without release().
  void hold();
  void release();

 private:
  void emit(const std::string& text);
  [[nodiscard]] std::string print(LogLevel level, std::string_view module,
                                  std::string_view message) const;

  LogLevels levels_;
  LogFormat format_;
  std::mutex mutex_;
  std::uint64_t lost_ = 0;                        // lines, under the mutex
  std::optional<std::vector<std::string>> held_;  // under the mutex
};

}  // namespace lockstep::host
