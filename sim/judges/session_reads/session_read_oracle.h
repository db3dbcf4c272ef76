// SessionReadOracle checks the guarantees of session reads on one list to which clients append
// unique items. It uses only the results that clients got, and neither positions nor the log.
//
// - Every read is a prefix of one list, and an acknowledged item is at its place in that list.
// - A read includes all that its client has written, read or been shown by a constraint error.
// - A linearizable read, and a write, follow all that any client had seen when they began.
// - A transaction that reads the list and commits an item has read all items before its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "base/time.h"
#include "sim/judges/violation.h"

namespace lockstep::sim {

class SessionReadOracle {
 public:
  // The start of a request. A client has one request at a time.
  struct Began {
    std::size_t client = 0;
    TimePoint at = {};
    std::size_t length = 0;  // The longest list that any client had seen.
    bool is_linearizable = false;
  };

  // `violations` outlives it.
  explicit SessionReadOracle(Violations& violations) : violations_(violations) {}

  [[nodiscard]] Began begin(TimePoint now, std::size_t client, bool is_linearizable) const {
    return {.client = client, .at = now, .length = length_, .is_linearizable = is_linearizable};
  }
  void read(TimePoint now, const Began& began, std::span<const std::int64_t> items);
  // The first item has place 1. `length_read` is what the item's transaction has read, if it has.
  void appended(TimePoint now, const Began& began, std::int64_t item, std::size_t place,
                std::optional<std::size_t> length_read);
  // A write has tried to take the place `began.length` again, and was refused or not.
  void probed(TimePoint now, const Began& began, bool is_refused);

 private:
  struct Seen {
    std::size_t length = 0;
    std::string how;  // Completes "it had".
  };

  void check_place(TimePoint now, std::size_t place, std::int64_t item);
  void saw(std::size_t client, std::size_t length, std::string how);

  Violations& violations_;
  std::map<std::size_t, std::int64_t> items_;  // By place.
  std::size_t length_ = 0;
  std::map<std::size_t, Seen> seen_;  // By client.
};

}  // namespace lockstep::sim
