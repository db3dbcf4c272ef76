// Verdict: what a run proved. A broken promise is a bug even if the machine failed as well; trouble
// of the machine comes next; a run that could not have shown anything is never a success.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/check/foreign.h"
#include "sim/check/history/history.h"
#include "sim/check/txn/lists.h"

namespace lockstep::chaos {

// The exit codes of lockstep-chaos. 10 to 19: bugs.
enum class Cause : int {
  none = 0,
  not_linearizable = 10,
  level_broken = 11,
  write_lost_or_doubled = 12,
  replicas_differ = 13,
  node_ended = 14,
  no_progress = 15,
  impossible_answer = 16,
  not_serializable = 17,
  infrastructure = 75,
  inconclusive = 76,
};
inline bool is_bug(Cause cause) {
  return cause >= Cause::not_linearizable && cause <= Cause::not_serializable;
}

// An operation of the history, by who called it when.
struct Suspect {
  std::uint64_t client = 0;
  std::int64_t called = 0;
  friend bool operator==(const Suspect&, const Suspect&) = default;
};

struct Verdict {
  Cause cause = Cause::none;
  std::string words;                   // first line: which promise
  std::vector<Suspect> suspects = {};  // that cannot all be right
};
// "BUG", "INFRA", "INCONCLUSIVE", "ok".
const char* in_a_word(Cause cause);

// What comes first in the order above wins; of equals, what was there first.
void add(Verdict& verdict, Verdict other);

struct Staleness {
  std::array<std::uint64_t, 4> reads{};  // by level
  std::array<std::uint64_t, 4> stale{};
};

// With the order of writes known (History::log), every unknown write becomes one that happened, by
// `end` at the latest, or one that never will. Precondition: no read of the history began after the
// log was read.
void settle(check::History& history, std::int64_t end);

// Reads and writes of single keys. inconclusive: the first could not decide.
Verdict judge(const check::History& history, Staleness* staleness);
// Whether all transactions were strictly serializable. inconclusive: nothing can be said.
Verdict judge(const check::ListHistory& lists);
// Both, by a judge that others wrote, who has two minutes for each. inconclusive: it did not
// decide. infrastructure: it is not there; the words say how to get it.
Verdict ask_foreign(check::Foreign foreign, const check::History& history,
                    const check::ListHistory& lists);

}  // namespace lockstep::chaos
