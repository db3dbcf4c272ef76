// A model of which idempotency keys the database remembers (docs/guide/consistency.md). It follows
// the committed requests in order, and checks that a key is neither forgotten early nor kept beyond
// the limit.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "sim/oracles/violation.h"
#include "sql/database.h"
#include "wire/command.h"

namespace lockstep::sim {

class KeyOracle {
 public:
  // Findings are reported to `violations`, which outlives it, as found at `now`.
  KeyOracle(Violations& violations, TimePoint now, sql::KeyRetention retention)
      : violations_(violations), now_(now), retention_(retention) {}

  // Whether this request had to be executed, rather than answered from its key. Where both are
  // allowed, the leader's result decides.
  bool executes(const wire::Command& command, const sql::CommandResult& result);
  // A request has failed for lack of disk space, and may or may not have stored its key.
  void skip(const wire::Command& command);
  // A stream may have stored a key, at a time that the leader has not reported.
  void note_unseen_key() { last_unseen_ = ++possible_; }

 private:
  struct Stored {
    std::string key;  // The newest one, if its sender numbers them.
    WallTime stamp;
    std::int64_t certain = 0;  // The two counts when it was stored.
    std::int64_t possible = 0;
  };
  bool has_expired(const Stored& stored, const sql::CommandResult& result);

  Violations& violations_;
  const TimePoint now_;
  const sql::KeyRetention retention_;
  std::map<std::string, Stored> keys_;  // By sender, or by the key itself.
  // The keys that were certainly, and possibly, stored so far, and the latest time of one.
  std::int64_t certain_ = 0;
  std::int64_t possible_ = 0;
  std::int64_t last_unseen_ = 0;
  WallTime latest_;
};

}  // namespace lockstep::sim
