// The words of the header X-Lockstep-Options (docs/reference/hrana.md), as a client chooses them.
#pragma once

#include <cstdint>

#include "api/http/message.h"
#include "base/rng.h"

namespace lockstep::sim::hrana {

struct Options {
  bool identity = false;
  bool writer = false;
  bool bytes = false;
  bool loss = false;
  bool index = false;
  bool resume = false;
  bool parts = false;
  bool c_api = false;
  bool stored_values = false;
  bool own_commit = false;
  // This chooses among the ways to write the list, which all mean the same.
  std::uint64_t spelling = 0;

  // A third of the draws have no option, as libSQL's drivers do. The others have any subset.
  static Options draw(Rng& rng);
  void add_to(api::Request& request) const;
};

}  // namespace lockstep::sim::hrana
