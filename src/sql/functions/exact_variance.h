// The variance of a set of numbers, from exact sums. The result is rounded once, so it depends
// neither on the order of the rows nor on the processor, and removing a value leaves no error.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

namespace lockstep::sql::functions {

// An object whose bytes are all zero is the empty set, as sqlite3_aggregate_context() makes it.
class ExactVariance {
 public:
  // A fixed-point number in two's complement, lowest limb first. It has room for the square of any
  // double, times the square of any count.
  using Limbs = std::array<std::uint64_t, 72>;

  // `direction` is 1 to add the value to the set, or -1 to remove it again.
  void include(std::int64_t value, int direction);
  void include(double value, int direction);

  // These are empty for too few values, and if a value is infinite.
  [[nodiscard]] std::optional<double> variance(bool is_of_sample) const;
  [[nodiscard]] std::optional<double> deviation(bool is_of_sample) const;

 private:
  struct Scaled;
  void include_scaled(std::uint64_t magnitude, int exponent, bool is_negative, int direction);
  [[nodiscard]] std::optional<Scaled> scaled_variance(bool is_of_sample) const;

  Limbs sum_;
  Limbs squares_;
  std::int64_t count_;
  std::int64_t infinities_;
};

}  // namespace lockstep::sql::functions
