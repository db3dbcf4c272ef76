// Who appended each element, and in which order a key's elements came: the longest list that
// anybody saw shows it. What nobody saw came after that.
#pragma once

#include <cstdint>
#include <limits>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "sim/check/txn/lists.h"

namespace lockstep::check {

inline constexpr std::uint32_t kNobody = std::numeric_limits<std::uint32_t>::max();

// One append that some transaction asked for.
struct Append {
  std::uint32_t by = kNobody;     // transaction
  std::uint32_t place = kNobody;  // in Versions::order() of its key; kNobody: never seen
  bool is_last = true;            // of what its transaction appended to that key
};

class Versions {
 public:
  // invalid: an element is appended to a key twice, after which a list says nothing certain.
  // `history` outlives it.
  static Result<Versions> of(const ListHistory& history);

  // Null: nobody appended it.
  [[nodiscard]] const Append* find(Name key, Name element) const;
  // Each element once.
  [[nodiscard]] const std::vector<Name>& order(Name key) const { return orders_[key]; }
  // The longest list itself, with what it may hold twice.
  [[nodiscard]] const std::vector<Name>& longest(Name key) const { return *longest_[key]; }

 private:
  static std::uint64_t id(Name key, Name element) { return std::uint64_t{key} << 32 | element; }

  std::unordered_map<std::uint64_t, Append> appends_;  // house: looked up by id, never iterated
  std::vector<std::vector<Name>> orders_;              // by key
  std::vector<const std::vector<Name>*> longest_;      // by key
};

}  // namespace lockstep::check
