// Transactions over lists: what clients appended to lists, and which lists they saw. Each element
// is appended to a key at most once in a history, so a list that somebody saw tells who wrote what
// in which order: enough to find out which transaction came before which (Kingsbury and Alvaro,
// "Elle", 2020). Filled by the simulator in memory or by parse_lists(), judged by check_lists()
// (isolation.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "sim/check/history/history.h"

namespace lockstep::check {

// A key or an element, as a number.
using Name = std::uint32_t;

// Texts and their numbers, counted from 0 as they come.
class Names {
 public:
  Name of(const std::string& text);
  [[nodiscard]] const std::string& text(Name name) const { return texts_[name]; }
  [[nodiscard]] std::size_t size() const { return texts_.size(); }

 private:
  std::vector<std::string> texts_;
  std::unordered_map<std::string, Name> names_;  // house: looked up by text, never iterated
};

struct ListStep {
  bool appends = false;
  Name key = 0;
  Name element = 0;             // appended
  std::vector<Name> seen = {};  // read: the whole list, oldest element first
  bool known = true;            // false: a read whose result is not known

  friend bool operator==(const ListStep&, const ListStep&) = default;
};

// The end of a transaction that only read, and of which nobody promised when: called at 0, it may
// have happened at any time.
inline constexpr std::int64_t kAnyTime = kOpen - 1;

struct Transaction {
  std::uint64_t process = 0;  // one after the other; after an unknown outcome under a new number
  std::vector<ListStep> steps = {};
  std::int64_t called = 0;  // moments as in Operation
  std::int64_t returned = kOpen;
  Outcome outcome = Outcome::info;

  friend bool operator==(const Transaction&, const Transaction&) = default;
};

struct ListHistory {
  std::vector<Transaction> transactions;
  Names names;
  TimeUnit unit = TimeUnit::event;
};

// "append x 3, read y = [1 2], by process 7, 0.100000 s to 0.200000 s".
std::string describe(const Transaction& transaction, const ListHistory& history);

// Jepsen's format (docs/testing/checker.md): events in the order of real time, `:value` a vector of
// [:append key element] and [:r key list]. Events of the nemesis are skipped.
// invalid: the first thing that is wrong.
Result<ListHistory> parse_lists(std::string_view text);
// The same format; parse_lists() reads it back, with moments counted in events.
std::string to_edn(const ListHistory& history);
// For jepsen/porcupine: one transaction a line, as `txn` of to_jsonl() with the accesses
// ["append", key, element] and ["list", key, [element, ...]].
std::string to_jsonl(const ListHistory& history);

}  // namespace lockstep::check
