#include "chaos/nemesis/journal.h"

#include <fmt/format.h>

#include <array>
#include <utility>
#include "base/text/json_string.h"
#include "chaos/util/text.h"
#include "sim/plan/fault_names.h"

namespace lockstep::chaos {
namespace {

constexpr std::array<const char*, 4> kStages{"asked", "installed", "effective", "healed"};

}  // namespace

void Journal::write(Entry entry, std::string_view former) {
  if (former.empty()) former = sim::fault_names(entry.fault).chaos;
  entry.at = std::chrono::steady_clock::now() - began_;
  file_ << fmt::format(R"({{"at_ms":{},"name":"{}","fault":"{}","where":{},"state":"{}","{}":{}}})",
                       entry.at / milliseconds(1), entry.fault,
                       former.empty() ? sim::hyphenated(entry.fault) : std::string(former),
                       json_string(printable(entry.where)),
                       kStages[static_cast<std::size_t>(entry.stage)],
                       entry.reached ? "evidence" : "failed", json_string(printable(entry.words)))
        << std::endl;
  entries_.push_back(std::move(entry));
}

void Journal::note(const std::string& fault, const std::string& where, Stage stage,
                   const std::string& evidence, std::string_view former) {
  if (stage == Stage::asked) ++counts_[fault].asked;
  if (stage == Stage::effective) ++counts_[fault].effective;
  write({.fault = fault, .where = where, .stage = stage, .words = evidence}, former);
}

void Journal::note_failure(const std::string& fault, const std::string& where, Stage stage,
                           const std::string& reason, std::string_view former) {
  write({.fault = fault, .where = where, .stage = stage, .reached = false, .words = reason},
        former);
}

FaultCount Journal::sum() const {
  FaultCount sum;
  for (const auto& [name, count] : counts_) {
    sum.asked += count.asked;
    sum.effective += count.effective;
  }
  return sum;
}

}  // namespace lockstep::chaos
