#include "sql/read_share.h"

#include "sql/vfs_locks.h"

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kStepBytes = 1u << 20;

SharedWord<std::uint64_t> bytes_max = ~std::uint64_t{0};
SharedWord<std::uint64_t> taken_by_all = 0;

}  // namespace

void limit_memory_of_reads(std::uint64_t bytes) {
  bytes_max = bytes;
}

ReadShare::~ReadShare() {
  if (taken_ > 0) taken_by_all -= taken_;
}

bool ReadShare::grow(std::uint64_t bytes) {
  const std::uint64_t wanted = 2 * (bytes + kStepBytes);
  for (std::uint64_t all = taken_by_all; !on_trial_;) {
    const std::uint64_t others = all - taken_;
    if (others > 0 && others + wanted > bytes_max) break;
    if (!taken_by_all.compare_exchange_weak(all, others + wanted)) continue;
    taken_ = wanted;
    covered_ = wanted / 2;
    return true;
  }
  was_short_ = true;
  return false;
}

}  // namespace lockstep::sql
