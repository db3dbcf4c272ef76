// How many voters are more than half of them. Counted here, not asked of raft/: a judge that asks
// the accused for the law finds nobody guilty.
#pragma once

#include <algorithm>
#include <cstddef>

#include "raft/membership.h"

namespace lockstep::sim {

inline std::size_t majority_of(const raft::Membership& membership) {
  const auto voters = std::ranges::count_if(membership.members, &raft::Member::voter);
  return static_cast<std::size_t>(voters) / 2 + 1;
}

}  // namespace lockstep::sim
