#include "sim/machine/cause_ledger.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

constexpr auto kCauseNames = std::to_array<std::string_view>({"lost message",
                                                              "late message",
                                                              "slow step",
                                                              "node down",
                                                              "pause",
                                                              "stalled worker",
                                                              "slow job",
                                                              "slow statement",
                                                              "clock skew",
                                                              "full disk",
                                                              "old free space",
                                                              "damaged disk",
                                                              "memory pressure",
                                                              "full password queue",
                                                              "short log",
                                                              "catch-up",
                                                              "membership change",
                                                              "leadership transfer",
                                                              "election",
                                                              "forced recovery",
                                                              "load",
                                                              "cancellation",
                                                              "damaged archive",
                                                              "repeated request",
                                                              "client gone",
                                                              "idle client",
                                                              "small limit",
                                                              "short timeout",
                                                              "busy writer"});
static_assert(kCauseNames.size() == kCauseKinds);

auto find_cause_entry(auto& entries, CauseKind cause, CausePlace place) {
  return std::ranges::find_if(entries, [&](const CauseLedger::Entry& entry) {
    return entry.cause == cause && entry.place == place;
  });
}

}  // namespace

std::string_view cause_name(CauseKind cause) {
  return kCauseNames.at(static_cast<std::size_t>(cause));
}

void CauseLedger::extend(CauseKind cause, CausePlace place, TimePoint until) {
  const auto entry = find_cause_entry(entries_, cause, place);
  if (entry == entries_.end())
    return entries_.push_back({.cause = cause, .place = place, .from = now_, .until = until});
  if (entry->until < now_) entry->from = now_;
  entry->until = std::max(entry->until, until);
}

void CauseLedger::note(CauseKind cause, CausePlace place, Duration length) {
  extend(cause, place, now_ + length);
}

void CauseLedger::begin(CauseKind cause, CausePlace place) {
  extend(cause, place, kNever);
}

void CauseLedger::end(CauseKind cause, CausePlace place) {
  const auto entry = find_cause_entry(entries_, cause, place);
  if (entry != entries_.end()) entry->until = std::min(entry->until, now_);
}

void CauseLedger::set_active(CauseKind cause, CausePlace place, bool is_active) {
  if (is_active)
    begin(cause, place);
  else
    end(cause, place);
}

bool CauseLedger::has_lasted(CauseKind cause, CausePlace place, TimePoint time) const {
  const auto entry = find_cause_entry(entries_, cause, place);
  return entry != entries_.end() && entry->until >= time;
}

}  // namespace lockstep::sim
