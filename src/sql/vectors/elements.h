// Reads single elements of a vector's blob. Only files that are compiled with -ffp-contract=off may
// include this, because a fused multiply-add would give other bits on some processors.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <type_traits>

#include "sql/vectors/blob.h"

namespace lockstep::sql::vectors {

static_assert(std::endian::native == std::endian::little);

// The bytes of an f8 vector that follow its padded elements.
inline constexpr std::size_t kF8TrailerBytes = 11;

template <class T>
[[gnu::always_inline]] inline T load_number(const char* numbers, std::size_t index) {
  T number;
  std::memcpy(&number, numbers + index * sizeof number, sizeof number);
  return number;
}

// It has no branch, so that loops over it use vector instructions.
[[gnu::always_inline]] inline float float_of_half(std::uint32_t half) {
  const std::uint32_t magnitude = half & 0x7fffU;
  const float scaled = std::bit_cast<float>(magnitude << 13U) * 0x1p112F;
  const std::uint32_t is_special = (magnitude + 0x400U) >> 15U;  // An infinity or a NaN.
  return std::bit_cast<float>(std::bit_cast<std::uint32_t>(scaled) | (-is_special & 0x7f800000U) |
                              (half & 0x8000U) << 16U);
}

// Precondition: the vector has the type kType, and outlives this.
template <Type kType>
class Elements {
 public:
  using Real = std::conditional_t<kType == Type::f64, double, float>;
  static constexpr bool kStoresReals = kType == Type::f32 || kType == Type::f64;

  explicit Elements(const Vector& vector) : bytes_(vector.blob.data()) {
    if constexpr (kType == Type::f8) {
      const char* const trailer = bytes_ + vector.blob.size() - kF8TrailerBytes;
      scale_ = load_number<float>(trailer, 0);
      shift_ = load_number<float>(trailer, 1);
    }
  }

  [[gnu::always_inline]] Real operator[](std::size_t i) const {
    if constexpr (kStoresReals)
      return load_number<Real>(bytes_, i);
    else if constexpr (kType == Type::f16)
      return float_of_half(load_number<std::uint16_t>(bytes_, i));
    else if constexpr (kType == Type::fb16)
      return std::bit_cast<float>(std::uint32_t{load_number<std::uint16_t>(bytes_, i)} << 16U);
    else if constexpr (kType == Type::f8)
      return scale_ * static_cast<float>(load_number<std::uint8_t>(bytes_, i)) + shift_;
    else
      return (load_number<std::uint8_t>(bytes_, i / 8) >> (i % 8) & 1U) != 0 ? 1.0F : -1.0F;
  }

 private:
  const char* bytes_;
  float scale_ = 0;
  float shift_ = 0;
};

}  // namespace lockstep::sql::vectors
