// Notices that a cluster is out of reach or cannot run statements, and says so on standard error,
// once for each outage. The statements themselves fail only after the option `timeout`.
#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <string>

#include "base/host_port.h"
#include "database.h"
#include "errors.h"

namespace lockstep::library {

// What a process's connections to one database share. Any thread may use it.
struct Outage {
  // The result is never destroyed.
  static Outage& of(const Database& database);

  const Database& database;
  std::atomic<bool> is_on = false;  // An attempt has failed, and no statement has run since.
  std::atomic<bool> has_warned = false;
};

// Follows the attempts of one request. client::Waiter describes the events.
class OutageWatch {
 public:
  using Clock = std::chrono::steady_clock;

  explicit OutageWatch(Outage& outage) : outage_(outage) {}

  void note_probe(const HostPort& address);
  void note_statements() { awaits_statements_ = true; }
  void note_response();
  void note_network_error(const std::string& cause);
  void note_failed_attempt(const std::string& cause);
  // The request has not failed yet, but its OutageProbe has.
  void note_failed_probe();
  // A statement that `uses_data` needs a quorum, so its success ends an outage.
  void note_end(const Verdict& verdict, bool uses_data);

  [[nodiscard]] bool has_met_outage() const { return has_failed() || has_failed_probe_; }
  // Returns when warn_if_due() should be called next, or Clock::time_point::max().
  [[nodiscard]] Clock::time_point warning_time() const;
  void warn_if_due();

 private:
  [[nodiscard]] bool has_failed() const { return failing_since_.has_value(); }
  void note_failure();
  void warn_once();

  Outage& outage_;
  std::optional<Clock::time_point> unanswered_since_;  // No node has responded since then.
  std::optional<Clock::time_point> failing_since_;
  HostPort probed_;
  std::string network_error_;  // The last one since a node has responded.
  std::string attempt_error_;
  bool has_failed_probe_ = false;
  bool awaits_statements_ = false;
  bool is_served_ = false;  // The last event was a response, and no failure.
};

}  // namespace lockstep::library
