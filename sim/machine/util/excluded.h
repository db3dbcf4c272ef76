// What the simulator leaves out on purpose goes through excluded(), wherever that is decided: a
// fault that is never drawn, a combination that is never made, something odd that a judge accepts.
// A comment gives the reason, at one of the calls if several have the same name.
#pragma once

namespace lockstep::sim {

// Only excluded() calls this. See exclusion_counts.h.
void count_exclusion(const char* name);

// True. As in `if (rotten_ != machine && excluded("rot of two machines")) return;`. Each call at
// run time counts as a use, so it comes last in its condition. `name` must be one string literal.
constexpr bool excluded(const char* name) {
  if !consteval {
    count_exclusion(name);
  }
  return true;
}

}  // namespace lockstep::sim
