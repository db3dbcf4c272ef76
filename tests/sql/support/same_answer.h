// Checks that a request's result depends neither on its batch nor on what the executor has cached.
#pragma once

#include <string>
#include <vector>

#include "tests/sql/support/support.h"

namespace lockstep::sql {

// Runs a setup on two replicas, one of which starts anew behind it; then a probe in the same batch
// with others on the one and apart on the other, who write into o(x). Both answer and hold the
// same. Returns the answer.
std::string same_answer(const RequestLimits& limits, const std::vector<std::vector<Text>>& setup,
                        const std::vector<Text>& probe, const Options& options = {});

}  // namespace lockstep::sql
