#include "chaos/report/fault_spans.h"

#include <algorithm>
#include <cstddef>

namespace lockstep::chaos {

std::vector<FaultSpan> fault_spans(const std::vector<Entry>& entries, Duration healed) {
  std::vector<FaultSpan> spans;
  std::vector<std::size_t> open;
  for (const Entry& entry : entries) {
    if (entry.stage == Stage::asked) {
      open.push_back(spans.size());
      spans.push_back({entry.fault, entry.where, entry.at, std::max(entry.at, healed)});
    }
    std::erase_if(open, [&](std::size_t position) {
      FaultSpan& span = spans[position];
      const bool heals = entry.stage == Stage::healed;
      if (span.where != entry.where || span.name != entry.fault) return false;
      std::string& evidence = span.evidence.at(static_cast<std::size_t>(entry.stage));
      if (!evidence.empty()) return false;
      evidence = (entry.reached ? "" : "not confirmed: ") + entry.words;
      if (entry.stage == Stage::effective && entry.reached) span.effective = entry.at;
      if (heals) span.end = entry.at;
      return heals;
    });
  }
  return spans;
}

}  // namespace lockstep::chaos
