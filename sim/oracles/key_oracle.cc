#include "sim/oracles/key_oracle.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/machine/util/excluded.h"
#include "wire/joined_command.h"

namespace lockstep::sim {

void KeyOracle::skip(const wire::Command& command) {
  ++possible_;
  latest_ = std::max(latest_, command.stamp);
}

bool KeyOracle::executes(const wire::Command& command, const sql::CommandResult& result) {
  const std::string_view key = command.key;
  if (key.empty()) return true;
  const bool is_numbered = wire::is_numbered(key);
  Stored& stored = keys_[std::string(is_numbered ? wire::sender_part(key) : key)];
  if (is_numbered && result.error == wire::kMayHaveRun) {
    if (possible_ <= retention_.count_min)
      violations_.report(now_, "idempotency key kept for the wrong time",
                         fmt::format("a queued batch was refused because its key may have expired, "
                                     "but only {} keys were stored",
                                     possible_));
    return false;
  }
  const bool is_dated = key.starts_with("lockstep-after.");
  if (is_dated && result.error.starts_with("the Idempotency-Key may have expired")) {
    if (possible_ < std::min(retention_.count_min + 1, retention_.count_max))
      violations_.report(
          now_, "idempotency key kept for the wrong time",
          fmt::format("key '{}' was refused because it may have expired, but only {} "
                      "keys were stored",
                      key, possible_));
    if (key == stored.key) has_expired(stored, result);
    return false;
  }
  if (key <= stored.key && (is_numbered || !has_expired(stored, result))) return false;
  if (is_dated) violations_.judged("idempotent request executed twice");
  if (is_dated && key == stored.key)
    violations_.report(now_, "idempotent request executed twice",
                       fmt::format("key '{}' was dropped, and its request ran again although the "
                                   "key says how old it is",
                                   key));
  skip(command);
  if (!is_numbered) ++certain_;
  stored = {
      .key = std::string(key), .stamp = command.stamp, .certain = certain_, .possible = possible_};
  return true;
}

bool KeyOracle::has_expired(const Stored& stored, const sql::CommandResult& result) {
  const bool is_known = result.first_done != LogIndex{} || result.key_taken;
  const std::int64_t newer = possible_ - stored.possible;
  const std::int64_t age_ms = latest_.unix_ms - stored.stamp.unix_ms;
  const bool is_young = age_ms <= retention_.age_ms && last_unseen_ <= stored.possible;
  const bool is_owed = newer < retention_.count_min || (newer < retention_.count_max && is_young);
  const bool is_overdue = certain_ - stored.certain >= retention_.count_max;
  constexpr Rule kRule{"idempotency key kept for the wrong time"};
  violations_.judged(kRule);
  if (is_known ? is_overdue : is_owed)
    violations_.report(
        now_, kRule,
        fmt::format("key '{}' was {} after {} ms and {} newer keys; the newest {} keys must be "
                    "kept, and up to {} for {} ms",
                    stored.key, is_known ? "still known" : "forgotten", age_ms, newer,
                    retention_.count_min, retention_.count_max, retention_.age_ms));
  // While an idempotency key may either be kept or deleted, the leader's result says which. A
  // queued batch or a dated key may be refused as too old once more than the minimum number of keys
  // were stored.
  static_assert(excluded("keys between their limits"));
  return !is_known;
}

}  // namespace lockstep::sim
