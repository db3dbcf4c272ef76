// TestProgress follows the application's tests, as a plugin of its test runner reports them to the
// control endpoint. It decides when faults are paused, and remembers the first test that failed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::sim {

struct NamedTest {
  std::string name;
  std::string error = {};   // What the runner said about its failure.
  bool has_failed = false;  // If not, it has not ended.
  // Its requests have the IDs [first_request, end_request).
  std::uint64_t first_request = 0;
  std::uint64_t end_request = UINT64_MAX;
};

class TestProgress {
 public:
  // `phase` is "setup", "run", "teardown", "passed" or "failed". `next_request` is the ID that the
  // next request will get. Errc::refused: 4,096 other tests have not ended.
  Status report(const std::string& name, std::string_view phase, std::string_view error,
                std::uint64_t next_request);
  // Within a suite, faults are also paused between tests. Suites may overlap.
  void begin_suite() { ++suites_; }
  void end_suite() { suites_ -= suites_ > 0 ? 1 : 0; }
  // The application's processes have ended, with their suites and open tests.
  void forget_open_tests();

  [[nodiscard]] bool pauses_faults() const;
  // The first test that failed, or else the one that began last and has not ended.
  [[nodiscard]] std::optional<NamedTest> culprit() const;
  // The test that began last and has not ended.
  [[nodiscard]] std::optional<NamedTest> current() const;

 private:
  struct OpenTest {
    std::uint64_t number = 0;  // Counts the tests that have begun.
    std::uint64_t first_request = 0;
    bool is_running = false;  // It is neither in its setup nor in its teardown.
  };

  std::map<std::string, OpenTest> open_;
  std::uint64_t begun_ = 0;
  std::uint64_t suites_ = 0;
  std::optional<NamedTest> failed_;
};

}  // namespace lockstep::sim
