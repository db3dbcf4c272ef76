#include "node/common/overdue.h"

#include <utility>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kOverdueAfter{"slow_wait_log_delay", seconds(10)};
constexpr Tunable<Duration> kRemindAfter{"slow_wait_log_interval", seconds(60)};

}  // namespace

Overdue::Overdue(const env::Env& env, std::string module)
    : clock_(env.clock), log_(env.log), module_(std::move(module)) {}

void Overdue::waits(const std::string& what) {
  const TimePoint now = clock_.now();
  if (!say_at_) say_at_ = now + kOverdueAfter();
  if (now < *say_at_) return;
  say_at_ = now + kRemindAfter();
  log_.write(LogLevel::warning, module_, what);
}

}  // namespace lockstep::node
