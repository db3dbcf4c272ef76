#include "outage_probe.h"

#include <system_error>

#include "background.h"
#include "base/time.h"
#include "client/stream/stream.h"

namespace lockstep::library {
namespace {

constexpr Duration kSlowAfter = milliseconds(250);
constexpr Duration kProbeInterval = seconds(1);

// An error that the server would repeat, such as a wrong password, is no outage.
bool can_read(client::Cluster& cluster) {
  client::Stream stream(cluster);
  return stream.run(client::Statement("SELECT 1"), {}, {.timeout = kSlowAfter}).kind !=
         client::Outcome::Kind::no_effect;
}

}  // namespace

OutageProbe::OutageProbe(client::Cluster& cluster)
    : cluster_(cluster), due_time_(Clock::now() + kSlowAfter) {}

bool OutageProbe::advance() {
  const auto now = Clock::now();
  if (now < due_time_) return false;
  due_time_ = now + kProbeInterval - kSlowAfter;
  if (is_available_.valid())
    return is_available_.wait_for(Duration{}) != std::future_status::ready || !is_available_.get();
  try {
    is_available_ = in_background([&cluster = cluster_] { return can_read(cluster); });
    due_time_ = now + kSlowAfter;
  } catch (const std::system_error&) {
    // Without a thread, the request's own failure shows the outage.
  }
  return false;
}

}  // namespace lockstep::library
