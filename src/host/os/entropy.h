// Random values from the operating system, for what must differ between processes.
#pragma once

#include <cstdint>
#include <random>

#include "base/ids.h"

namespace lockstep::host {

inline std::uint64_t draw_seed() {
  std::random_device device;
  const std::uint64_t high = device();
  return (high << 32) | device();
}

// All 128 bits are drawn, because ids derived from a 64-bit seed would collide too soon.
inline ClusterId draw_cluster() {
  return {draw_seed(), draw_seed()};
}

}  // namespace lockstep::host
