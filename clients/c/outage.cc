#include "outage.h"

#include <map>

#include "background.h"
#include "base/duration.h"
#include "process.h"

namespace lockstep::library {
namespace {

constexpr Duration kUnreachableAfter = milliseconds(1500);
// An election ends sooner, so an ordinary failover prints nothing.
constexpr Duration kUnavailableAfter = seconds(10);

}  // namespace

Outage& Outage::of(const Database& database) {
  const BlockedSignals blocked;
  const auto lock = lock_process();
  static auto& outages = *new std::map<const Database*, Outage>;
  return outages.try_emplace(&database, database).first->second;
}

void OutageWatch::note_probe(const HostPort& address) {
  if (!unanswered_since_) unanswered_since_ = Clock::now();
  probed_ = address;
  awaits_statements_ = false;
}

void OutageWatch::note_response() {
  unanswered_since_.reset();
  network_error_.clear();
  is_served_ = true;
}

void OutageWatch::note_network_error(const std::string& cause) {
  if (!unanswered_since_) unanswered_since_ = Clock::now();
  network_error_ = cause;
  note_failure();
}

void OutageWatch::note_failed_attempt(const std::string& cause) {
  attempt_error_ = cause;
  note_failure();
}

void OutageWatch::note_failed_probe() {
  has_failed_probe_ = true;
  outage_.is_on = true;
}

void OutageWatch::note_failure() {
  if (!failing_since_) failing_since_ = Clock::now();
  awaits_statements_ = is_served_ = false;
  outage_.is_on = true;
}

void OutageWatch::note_end(const Verdict& verdict, bool uses_data) {
  if (is_served_ && uses_data && verdict.is_ok()) {
    outage_.is_on = false;
    if (!has_failed()) outage_.has_warned = false;
  }
  if (!network_error_.empty() && !verdict.is_ok() && verdict.code != SQLITE_INTERRUPT) warn_once();
}

OutageWatch::Clock::time_point OutageWatch::warning_time() const {
  if (awaits_statements_ || outage_.has_warned) return Clock::time_point::max();
  if (unanswered_since_) return *unanswered_since_ + kUnreachableAfter;
  return attempt_error_.empty() ? Clock::time_point::max() : *failing_since_ + kUnavailableAfter;
}

void OutageWatch::warn_if_due() {
  if (Clock::now() >= warning_time()) warn_once();
}

void OutageWatch::warn_once() {
  if (outage_.has_warned.exchange(true)) return;
  const std::string cluster = "the cluster of " + outage_.database.path;
  const std::string advice =
      ". A statement keeps trying for " + to_string(outage_.database.settings.timeout);
  if (!unanswered_since_)
    return warn(cluster + " cannot run statements: " + attempt_error_ +
                ". Check that a majority of its nodes is running" + advice);
  warn("cannot reach " + cluster + ": " +
       (network_error_.empty() ? "no response from " + to_string(probed_) : network_error_) +
       ". Check that the nodes are running, and that each address has the port of -http-addr, not "
       "that of -raft-addr" +
       advice);
}

}  // namespace lockstep::library
