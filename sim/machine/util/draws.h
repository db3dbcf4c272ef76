// Random choices that the settings and the workloads of a seed share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>

#include "base/rng.h"
#include "base/time.h"

namespace lockstep::sim {

template <class T>
T one_of(Rng& rng, std::initializer_list<T> from) {
  return *std::next(from.begin(), static_cast<std::ptrdiff_t>(rng.below(from.size())));
}

inline Duration draw_between(Rng& rng, Duration low, Duration high) {
  return Duration(rng.between(static_cast<std::uint64_t>(low.count()),
                              static_cast<std::uint64_t>(high.count())));
}

}  // namespace lockstep::sim
