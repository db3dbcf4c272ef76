// PieceOrder: the pieces of a file that another node passes on overtake each other on their way, in
// the network and on the leader's lanes. One that came to the log too early would be refused there
// and sent again; so it waits here, a short while, for the one before it. Nothing but speed rests
// on that. Turns.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "env/turns.h"

namespace lockstep::api {

class PieceOrder {
 public:
  struct Place {
    std::string load;
    std::uint64_t offset = 0;
    std::uint64_t end = 0;
  };

  // Runs `propose`, and those that have waited for it. False: it waits itself, until the one before
  // it comes or give_up() is called.
  bool pass(const Place& place, env::Task propose);
  // Runs those that wait, in order, up to the one at this place.
  void give_up(const Place& place);

 private:
  struct Waiting {
    std::uint64_t end = 0;
    env::Task propose;
  };
  void release(std::uint64_t through);

  std::string load_;                               // one at a time is taken anyway
  std::uint64_t next_ = 0;                         // where the last one that passed ends
  std::multimap<std::uint64_t, Waiting> waiting_;  // by offset
};

}  // namespace lockstep::api
