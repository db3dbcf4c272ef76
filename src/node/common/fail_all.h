// What thousands may wait for has failed: they are told in slices (env/slices.h).
#pragma once

#include <utility>
#include <vector>

#include "base/result.h"
#include "env/slices.h"
#include "node/common/lifeline.h"

namespace lockstep::node {

// Calls each of `waiting` with `error`, while `life` lasts. In a turn.
template <class Done>
void fail_all(env::Turns& turns, const Lifeline& life, std::vector<Done> waiting, Error error) {
  env::in_slices(turns, std::move(waiting), life.guard([error = std::move(error)](Done done) {
    done(std::unexpected(error));
  }));
}

}  // namespace lockstep::node
