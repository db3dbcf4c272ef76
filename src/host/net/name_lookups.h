// NameLookups: finds where names are, some at a time and each on a thread of its own. Asio has one
// thread for all, behind which a name whose server is silent keeps every other waiting.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

namespace lockstep::host {

class Loop;

// Strand thread.
class NameLookups {
 public:
  // Addresses in numbers. Errc::not_found; busy: too many are under way.
  using Found = Result<std::vector<std::string>>;
  using Done = std::function<void(const Found&)>;

  // `loop` outlives it.
  NameLookups(Loop& loop, unsigned at_once);
  // Waits for none.
  ~NameLookups();
  NameLookups(const NameLookups&) = delete;
  NameLookups& operator=(const NameLookups&) = delete;

  // `done` is called at most once, later, on the strand.
  void find(std::string host, Done done);
  // The same for another kind of lookup. `lookup` blocks, and must own all that it uses.
  void run(std::function<Found()> lookup, Done done);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace lockstep::host
