// The templates here are inlined into one function for each instruction set.
#include "sql/vectors/distance.h"

#include <bit>
#include <cmath>
#include <cstddef>
#include <cstring>
#include <limits>
#include <utility>

#include "base/check.h"
#include "sql/vectors/elements.h"

namespace lockstep::sql::vectors {
namespace {

constexpr std::size_t kSums = 16;

// The sixteen sums of each kind that the metric needs, in registers of kBytes.
template <class Real, std::size_t kBytes, Metric kMetric>
class PartialSums {
 public:
  // Each argument points to sixteen numbers, and need not be aligned.
  [[gnu::always_inline]] void add(const void* a, const void* b) {
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kRegisters; ++i) {
      Register x;
      Register y;
      std::memcpy(&x, static_cast<const char*>(a) + i * kBytes, kBytes);
      std::memcpy(&y, static_cast<const char*>(b) + i * kBytes, kBytes);
      if constexpr (kMetric == Metric::l2) {
        terms_[i] += (x - y) * (x - y);
      } else {
        terms_[i] += x * y;
        a_squares_[i] += x * x;
        b_squares_[i] += y * y;
      }
    }
  }

  [[gnu::always_inline]] float distance() const {
    if constexpr (kMetric == Metric::l2) return static_cast<float>(std::sqrt(total(terms_)));
    const double lengths = std::sqrt(total(a_squares_) * total(b_squares_));
    // After an underflow or overflow of the squares, the quotient would be wrong.
    if (lengths == 0 || !std::isfinite(lengths)) return std::numeric_limits<float>::quiet_NaN();
    return static_cast<float>(1 - total(terms_) / lengths);
  }

 private:
  typedef Real Register __attribute__((vector_size(kBytes)));
  static constexpr std::size_t kWidth = kBytes / sizeof(Real);
  static constexpr std::size_t kRegisters = kSums / kWidth;

  [[gnu::always_inline]] static double total(const Register* sums) {
    double all = 0;
#pragma GCC unroll 16
    for (std::size_t i = 0; i < kSums; ++i) all += sums[i / kWidth][i % kWidth];
    return all;
  }

  Register terms_[kRegisters] = {};
  Register a_squares_[kRegisters] = {};
  Register b_squares_[kRegisters] = {};
};

// Adds `count` elements from `first` on. The zeros that fill the block change no sum.
template <Type kType, class Sums>
[[gnu::always_inline]] inline void add_decoded(Sums& sums, const Elements<kType>& a,
                                               const Elements<kType>& b, std::size_t first,
                                               std::size_t count) {
  typename Elements<kType>::Real x[kSums] = {};
  typename Elements<kType>::Real y[kSums] = {};
  for (std::size_t i = 0; i < count; ++i) {
    x[i] = a[first + i];
    y[i] = b[first + i];
  }
  sums.add(x, y);
}

template <std::size_t kBytes, Metric kMetric, Type kType>
[[gnu::always_inline]] inline float real_distance(const Vector& a, const Vector& b) {
  using Real = typename Elements<kType>::Real;
  const Elements<kType> of_a(a);
  const Elements<kType> of_b(b);
  PartialSums<Real, kBytes, kMetric> sums;
  const std::size_t rest = a.shape.size % kSums;
  const std::size_t whole = a.shape.size - rest;
  for (std::size_t i = 0; i < whole; i += kSums) {
    if constexpr (Elements<kType>::kStoresReals)
      sums.add(a.blob.data() + i * sizeof(Real), b.blob.data() + i * sizeof(Real));
    else
      add_decoded(sums, of_a, of_b, i, kSums);
  }
  if (rest > 0) add_decoded(sums, of_a, of_b, whole, rest);
  return sums.distance();
}

[[gnu::always_inline]] inline float differing_bits(const Vector& a, const Vector& b) {
  const std::size_t words = a.shape.size / 64;
  int count = 0;
  for (std::size_t i = 0; i < words; ++i)
    count += std::popcount(load_number<std::uint64_t>(a.blob.data(), i) ^
                           load_number<std::uint64_t>(b.blob.data(), i));
  for (std::size_t i = 64 * words; i < a.shape.size; ++i)
    count += (a.blob[i / 8] ^ b.blob[i / 8]) >> (i % 8) & 1;
  return static_cast<float>(count);
}

template <std::size_t kBytes, Metric kMetric>
[[gnu::always_inline]] inline float distance_by_type(const Vector& a, const Vector& b) {
  switch (a.shape.type) {
    case Type::f32:
      return real_distance<kBytes, kMetric, Type::f32>(a, b);
    case Type::f64:
      return real_distance<kBytes, kMetric, Type::f64>(a, b);
    case Type::f8:
      return real_distance<kBytes, kMetric, Type::f8>(a, b);
    case Type::f16:
      return real_distance<kBytes, kMetric, Type::f16>(a, b);
    case Type::fb16:
      return real_distance<kBytes, kMetric, Type::fb16>(a, b);
    case Type::bit:
      return differing_bits(a, b);
  }
  std::unreachable();
}

template <std::size_t kBytes>
[[gnu::always_inline]] inline float distance_with(const Vector& a, const Vector& b, Metric metric) {
  return metric == Metric::l2 ? distance_by_type<kBytes, Metric::l2>(a, b)
                              : distance_by_type<kBytes, Metric::cosine>(a, b);
}

#ifdef __x86_64__
[[gnu::target("avx2,popcnt")]] float with_avx2(const Vector& a, const Vector& b, Metric metric) {
  return distance_with<32>(a, b, metric);
}

// The other types use AVX2 on such a processor too.
[[gnu::target("avx512f")]] float floats_with_avx512(const Vector& a, const Vector& b,
                                                    Metric metric) {
  return metric == Metric::l2 ? real_distance<64, Metric::l2, Type::f32>(a, b)
                              : real_distance<64, Metric::cosine, Type::f32>(a, b);
}
#endif

}  // namespace

Instructions best_instructions() {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2"))
    return __builtin_cpu_supports("avx512f") ? Instructions::avx512 : Instructions::avx2;
#endif
  return Instructions::baseline;
}

Status check_metric(Type type, Metric metric) {
  if (type != Type::bit || metric != Metric::l2) return {};
  return fail(Errc::invalid,
              "bit vectors have no l2 distance; their cosine distance is the number "
              "of differing bits");
}

float distance_between(const Vector& a, const Vector& b, Metric metric,
                       [[maybe_unused]] Instructions instructions) {
  CHECK(a.shape == b.shape);
#ifdef __x86_64__
  if (instructions == Instructions::avx512 && a.shape.type == Type::f32)
    return floats_with_avx512(a, b, metric);
  if (instructions != Instructions::baseline) return with_avx2(a, b, metric);
#endif
  return distance_with<16>(a, b, metric);
}

}  // namespace lockstep::sql::vectors
