// What a deed of the simulator's stories is in the real world, and how nearly the same.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "sim/run/scenario/story.h"

namespace lockstep::chaos {

struct RealDeed {
  std::string_view verb;     // agent.h; of messages: the FAULT
  std::string_view needs;    // of what `can` says
  std::string_view differs;  // how, from the simulator's; empty: it is exact
};
const RealDeed& real_deed(sim::Deed deed);

// A line for each step: "step 1, kill: exact", or "approximate" and why; and for all that is
// untold.
std::string describe_mapping(const sim::Story& story);
// Errc::refused names the first step that is not mappable to nodes that can have only this.
Status check_mappable(const sim::Story& story, const std::set<std::string>& able);

}  // namespace lockstep::chaos
