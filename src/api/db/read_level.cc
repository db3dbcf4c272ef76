// Pure decisions about reads: which level, and whether this node's state is fresh enough.
#include "api/db/statements.h"

#include "base/bugs.h"

namespace lockstep::api {

node::ReadLevel resolve_level(Level level, bool voter) {
  switch (level) {
    case Level::none:
      return node::ReadLevel::none;
    case Level::weak:
      return node::ReadLevel::weak;
    case Level::strong:
      return node::ReadLevel::strong;
    case Level::linearizable:
      return node::ReadLevel::linearizable;
    case Level::automatic:
      return voter ? node::ReadLevel::weak : node::ReadLevel::none;
  }
  return node::ReadLevel::weak;
}

bool is_fresh(const Contact& contact, Duration freshness, bool strict) {
  if (freshness <= Duration::zero() || contact.leads || LOCKSTEP_BUG(freshness_ignored))
    return true;
  if (!contact.age || *contact.age > freshness) return false;
  return !strict || (contact.lag && *contact.lag <= freshness) || LOCKSTEP_BUG(lag_ignored);
}

}  // namespace lockstep::api
