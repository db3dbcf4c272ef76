#include "sim/features/service/ledger.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace lockstep::sim {

std::optional<LedgerMismatch> compare_ledger(const WriteLedger& ledger,
                                             const StoredWrites& stored) {
  using check::Outcome;
  std::map<std::int64_t, std::int64_t> counters;
  for (std::size_t number = 0; number < ledger.size(); ++number) {
    const LedgerWrite& write = ledger[number];
    const auto found = stored.keys.find(static_cast<std::int64_t>(number));
    const bool is_stored = found != stored.keys.end();
    if (!is_stored && write.outcome != Outcome::ok) continue;
    const std::size_t events = is_stored ? found->second.size() : 0;
    if (events != write.events || write.outcome == Outcome::fail)
      return LedgerMismatch{
          "commit not applied exactly once",
          fmt::format("write {} inserts {} events and has the outcome '{}', but {} are stored",
                      number, write.events, check::outcome_name(write.outcome), events)};
    if (!std::equal(write.keys.begin(), write.keys.end(), found->second.begin()))
      return LedgerMismatch{"stored key differs from the response",
                            fmt::format("write {} was told the keys {}, but its events have {}",
                                        number, write.keys, found->second)};
    if (write.counter) ++counters[*write.counter];
  }
  if (counters == stored.counters) return std::nullopt;
  return LedgerMismatch{"commit not applied exactly once",
                        fmt::format("the counters are {}, but the stored events account for {}",
                                    stored.counters, counters)};
}

}  // namespace lockstep::sim
