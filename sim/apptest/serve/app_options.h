// The command lines of `lockstep-sim serve` and `lockstep-sim test`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sim/apptest/app/schedule/scheduler.h"
#include "sim/apptest/app/session.h"
#include "sim/apptest/serve/http_front.h"
#include "sim/apptest/workload/workload_file.h"

namespace lockstep::sim {

struct AppOptions {
  bool is_test = false;
  bool help = false;
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1;
  std::size_t nodes = 3;
  unsigned port = 0;
  std::string faults = "all";  // As it was given.
  SessionOptions session;      // Without the seed and the addresses.
  OrderChoice order;
  std::string order_flag;  // As it was given, or empty.
  Duration delay_limit = ScheduleOptions().delay_limit;
  bool verbose = false;
  bool test_retries = false;

  // Only for `test`.
  std::vector<std::string> command;
  std::string check;  // A shell command, or empty.
  unsigned jobs = 1;
  Duration timeout = seconds(60);
  Duration shrink_limit = seconds(60);
  Duration sleep_limit = ScheduleOptions().sleep_limit;
  Duration pause_limit = ScheduleOptions().pause_limit;
  bool fail_fast = false;
  bool json = false;
  std::string junit;
  std::string report;
  // The flags, other than the seed, the faults and the order, that a replay needs; each with a
  // space before it.
  std::string replay_flags;
};

// `arguments` begins with "serve" or "test". Reads the files of --invariants. Errc::invalid: one
// line on what is wrong.
Result<AppOptions> parse_app_options(const std::vector<std::string>& arguments);
// The session for one seed. With --verbose it prints each request to standard output.
SessionOptions session_options(const AppOptions& options, std::uint64_t seed, const Ports& ports);
std::string app_usage(bool is_test);
// The command that runs one seed with these faults, or with the options' if `faults` is empty, and
// in this order unless it is empty.
std::string app_replay_command(const AppOptions& options, std::uint64_t seed,
                               std::string_view faults, std::string_view order);

// Reads and parses the file, and prints its warnings to standard error.
Result<WorkloadFile> read_workload_file(const std::string& path);

}  // namespace lockstep::sim
