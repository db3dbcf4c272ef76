#include "sql/functions/exact_variance.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstddef>
#include <limits>

namespace lockstep::sql::functions {
namespace {

using Limbs = ExactVariance::Limbs;
using Wide = unsigned __int128;

// The sum counts units of 2^-kFractionBits, and the squares count that unit squared. The smallest
// double is 2^-1074. The other bits keep the division by the count precise.
constexpr int kFractionBits = 1074 + 128;
constexpr int kLimbBits = 64;

// Adds or subtracts `value` times 2^`shift`.
void add_at(Limbs& limbs, std::uint64_t value, int shift, bool subtracts) {
  Wide carry = Wide{value} << (shift % kLimbBits);
  for (auto i = static_cast<std::size_t>(shift / kLimbBits); carry != 0 && i < limbs.size(); ++i) {
    const auto low = static_cast<std::uint64_t>(carry);
    const bool overflows = subtracts ? __builtin_sub_overflow(limbs[i], low, &limbs[i])
                                     : __builtin_add_overflow(limbs[i], low, &limbs[i]);
    carry = (carry >> kLimbBits) + (overflows ? 1 : 0);
  }
}

void add_product_at(Limbs& limbs, std::uint64_t left, std::uint64_t right, int shift,
                    bool subtracts) {
  const Wide product = Wide{left} * right;
  add_at(limbs, static_cast<std::uint64_t>(product), shift, subtracts);
  add_at(limbs, static_cast<std::uint64_t>(product >> kLimbBits), shift + kLimbBits, subtracts);
}

// Adds or subtracts `number` times `factor` times 2^`shift`.
void add_multiple_at(Limbs& limbs, const Limbs& number, std::uint64_t factor, int shift,
                     bool subtracts) {
  if (factor == 0) return;
  for (const std::uint64_t limb : number) {
    if (limb != 0) add_product_at(limbs, limb, factor, shift, subtracts);
    shift += kLimbBits;
  }
}

Limbs absolute(Limbs limbs) {
  if (limbs.back() >> (kLimbBits - 1) == 0) return limbs;
  for (std::uint64_t& limb : limbs) limb = ~limb;
  add_at(limbs, 1, 0, false);
  return limbs;
}

// Returns whether there is a remainder.
bool divide_limbs(Limbs& limbs, std::uint64_t divisor) {
  Wide rest = 0;
  for (auto limb = limbs.rbegin(); limb != limbs.rend(); ++limb) {
    rest = rest << kLimbBits | *limb;
    if (rest == 0) continue;
    *limb = static_cast<std::uint64_t>(rest / divisor);
    rest %= divisor;
  }
  return rest != 0;
}

}  // namespace

// A number as `leading` times 2^`exponent`, and a little more if it is inexact.
struct ExactVariance::Scaled {
  Wide leading = 0;  // 127 or 128 bits, unless the number is 0.
  int exponent = 0;  // Always even.
  bool is_inexact = false;
};

void ExactVariance::include(std::int64_t value, int direction) {
  const auto bits = static_cast<std::uint64_t>(value);
  include_scaled(value < 0 ? -bits : bits, 0, value < 0, direction);
}

void ExactVariance::include(double value, int direction) {
  if (!std::isfinite(value)) {
    infinities_ += direction;
    return;
  }
  constexpr int kDigits = std::numeric_limits<double>::digits;
  int exponent = 0;
  const double digits = std::ldexp(std::frexp(std::abs(value), &exponent), kDigits);
  include_scaled(static_cast<std::uint64_t>(digits), exponent - kDigits, value < 0, direction);
}

void ExactVariance::include_scaled(std::uint64_t magnitude, int exponent, bool is_negative,
                                   int direction) {
  const int shift = exponent + kFractionBits;
  add_at(sum_, magnitude, shift, is_negative != (direction < 0));
  add_product_at(squares_, magnitude, magnitude, 2 * shift, direction < 0);
  count_ += direction;
}

// The variance is (count * squares - sum * sum) / (count * degrees of freedom).
std::optional<ExactVariance::Scaled> ExactVariance::scaled_variance(bool is_of_sample) const {
  const std::int64_t freedom = is_of_sample ? count_ - 1 : count_;
  if (freedom < 1 || infinities_ != 0) return std::nullopt;
  Limbs number{};
  add_multiple_at(number, squares_, static_cast<std::uint64_t>(count_), 0, false);
  const Limbs sum = absolute(sum_);
  for (std::size_t i = 0; i < sum.size(); ++i)
    add_multiple_at(number, sum, sum[i], static_cast<int>(i) * kLimbBits, true);
  Scaled result;
  for (const std::int64_t divisor : {count_, freedom})
    if (divide_limbs(number, static_cast<std::uint64_t>(divisor))) result.is_inexact = true;

  // The spare fraction bits make a quotient that is not zero at least three limbs long.
  std::size_t top = number.size() - 1;
  while (top > 2 && number[top] == 0) --top;
  if (number[top] == 0) return Scaled{};
  const int spare = std::countl_zero(number[top]) & ~1;
  const Wide third = Wide{number[top - 2]} << spare;
  result.leading = (Wide{number[top]} << kLimbBits | number[top - 1]) << spare | third >> kLimbBits;
  result.exponent = static_cast<int>(top - 1) * kLimbBits - spare - 2 * kFractionBits;
  const auto is_set = [](std::uint64_t limb) { return limb != 0; };
  if (is_set(static_cast<std::uint64_t>(third)) ||
      std::any_of(number.data(), number.data() + top - 2, is_set))
    result.is_inexact = true;
  return result;
}

// Setting the lowest bit of an inexact number makes the conversion round it correctly.
std::optional<double> ExactVariance::variance(bool is_of_sample) const {
  const std::optional<Scaled> scaled = scaled_variance(is_of_sample);
  if (!scaled) return std::nullopt;
  return std::ldexp(static_cast<double>(scaled->leading | (scaled->is_inexact ? 1 : 0)),
                    scaled->exponent);
}

std::optional<double> ExactVariance::deviation(bool is_of_sample) const {
  const std::optional<Scaled> scaled = scaled_variance(is_of_sample);
  if (!scaled) return std::nullopt;
  std::uint64_t root = 0;
  for (std::uint64_t bit = std::uint64_t{1} << (kLimbBits - 1); bit != 0; bit >>= 1)
    if (Wide{root | bit} * (root | bit) <= scaled->leading) root |= bit;
  if (scaled->is_inexact || Wide{root} * root != scaled->leading) root |= 1;
  return std::ldexp(static_cast<double>(root), scaled->exponent / 2);
}

}  // namespace lockstep::sql::functions
