// Complaints: log lines about strangers, and about nodes that are set up wrongly and try again and
// again. The same about the same host is said once a minute, and of all together a QuietLog lets so
// many through. Turns.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "host/log/quiet_log.h"

namespace lockstep::host {

class Complaints {
 public:
  // Both outlive it.
  Complaints(LogSink& log, const env::Clock& clock) : log_(log, clock), clock_(clock) {}

  // "`what`: `why`", unless `why` was said of this host a moment ago.
  void write(LogLevel level, const std::string& host, const std::string& what,
             const std::string& why) {
    const TimePoint now = clock_.now();
    auto& last = said_[{host, why}];
    if (last.has_value() && now - *last < kSilence) return;
    last = now;
    if (said_.size() > kRememberedMax)
      std::erase_if(said_, [&](const auto& each) { return each.second != now; });
    log_.write(level, "peers", what + ": " + why);
  }

 private:
  static constexpr Duration kSilence = seconds(60);
  static constexpr std::size_t kRememberedMax = 256;

  QuietLog log_;
  const env::Clock& clock_;
  std::map<std::pair<std::string, std::string>, std::optional<TimePoint>> said_;
};

}  // namespace lockstep::host
