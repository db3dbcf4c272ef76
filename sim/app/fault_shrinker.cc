#include "sim/app/fault_shrinker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace lockstep::sim {
namespace {

// Without the faults [first, end). A later attempt of the same step moves up, because the attempts
// before it no longer fail.
std::vector<AppFault> without_range(const std::vector<AppFault>& faults, std::size_t first,
                                    std::size_t end) {
  std::vector<AppFault> rest;
  for (std::size_t i = 0; i < faults.size(); ++i) {
    if (i >= first && i < end) continue;
    AppFault fault = faults[i];
    const bool shares_step = !rest.empty() && rest.back().place.step == fault.place.step;
    if (i >= end) fault.place.attempt = shares_step ? rest.back().place.attempt + 1 : 1;
    rest.push_back(fault);
  }
  return rest;
}

class FaultShrinker {
 public:
  FaultShrinker(AppRun failure, const FaultTrial& trial)
      : best_(std::move(failure)), trial_(trial) {}

  ShrunkRun shrink() {
    const std::size_t original = best_.faults.size();
    if (original == 0) return finish("none from the seed");
    if (!best_.has_all_faults) return finish("too many to shrink");
    if (!accept(best_.faults))
      return finish(out_of_time_ ? "not shrunk within --shrink-limit"
                                 : "not shrunk, because a second run with the same faults did not "
                                   "fail alike: the application is not deterministic");
    if (accept({})) return finish("because the failure also happens without any from the seed");
    for (std::size_t size = (original + 1) / 2; !out_of_time_; size = (size + 1) / 2)
      if (!drop_ranges(size) && size == 1) break;
    if (best_.faults.size() == original && !out_of_time_)
      return finish("and the failure does not happen with fewer");
    return finish(fmt::format("shrunk from {}{}", original,
                              out_of_time_ ? " until --shrink-limit was reached" : ""));
  }

 private:
  // From the back, so that the places of the remaining faults are those that were seen.
  bool drop_ranges(std::size_t size) {
    const std::size_t before = best_.faults.size();
    for (std::size_t end = before; end > 0 && best_.faults.size() > 1;) {
      const std::size_t first = end - std::min(end, size);
      accept(without_range(best_.faults, first, end));
      end = std::min(first, best_.faults.size());
    }
    return best_.faults.size() < before;
  }

  bool accept(const std::vector<AppFault>& faults) {
    if (out_of_time_) return false;
    std::optional<AppRun> run = trial_(faults);
    out_of_time_ = !run;
    if (!run || run->signature != best_.signature) return false;
    best_ = std::move(*run);
    return true;
  }

  ShrunkRun finish(std::string note) { return {.run = std::move(best_), .note = std::move(note)}; }

  AppRun best_;
  const FaultTrial& trial_;
  bool out_of_time_ = false;
};

}  // namespace

ShrunkRun shrink_faults(AppRun failure, const FaultTrial& trial) {
  return FaultShrinker(std::move(failure), trial).shrink();
}

}  // namespace lockstep::sim
