#include "sim/apptest/app/test_progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace lockstep::sim {
namespace {

constexpr std::size_t kOpenTestsMax = 4'096;

}  // namespace

Status TestProgress::report(const std::string& name, std::string_view phase, std::string_view error,
                            std::uint64_t next_request) {
  const auto known = open_.find(name);
  if (phase == "passed" || phase == "failed") {
    // A runner may report only the result.
    const std::uint64_t first = known != open_.end() ? known->second.first_request : 0;
    if (phase == "failed" && !failed_)
      failed_ = NamedTest{.name = name,
                          .error = std::string(error),
                          .has_failed = true,
                          .first_request = first,
                          .end_request = next_request};
    open_.erase(name);
    return {};
  }
  if (phase != "setup" && phase != "run" && phase != "teardown")
    return fail(Errc::invalid,
                fmt::format("phase={}: expected setup, run, teardown, passed or failed", phase));
  if (known == open_.end()) {
    if (open_.size() == kOpenTestsMax)
      return fail(
          Errc::refused,
          fmt::format("{} tests have not ended; report each with phase=passed or phase=failed",
                      kOpenTestsMax));
    open_[name] = {.number = ++begun_, .first_request = next_request};
  }
  open_[name].is_running = phase == "run";
  return {};
}

void TestProgress::forget_open_tests() {
  open_.clear();
  suites_ = 0;
}

bool TestProgress::pauses_faults() const {
  if (open_.empty()) return suites_ > 0;
  return std::ranges::any_of(open_, [](const auto& each) { return !each.second.is_running; });
}

std::optional<NamedTest> TestProgress::culprit() const {
  return failed_ ? failed_ : current();
}

std::optional<NamedTest> TestProgress::current() const {
  const auto newest =
      std::ranges::max_element(open_, {}, [](const auto& each) { return each.second.number; });
  if (newest == open_.end()) return std::nullopt;
  return NamedTest{.name = newest->first, .first_request = newest->second.first_request};
}

}  // namespace lockstep::sim
