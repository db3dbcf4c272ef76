// What the simulator leaves out on purpose goes through excluded(), wherever that is decided: a
// fault that is never drawn, a combination that is never made, something odd that a judge accepts.
// A comment gives the reason, at one of the calls if several have the same name.
#pragma once

namespace lockstep::sim {

// True. As in `if (excluded("rot of two machines") && rotten_ != machine) return;`
constexpr bool excluded(const char* /*name*/) {
  return true;
}

}  // namespace lockstep::sim
