#include "sim/oracles/hash_oracle.h"

#include <fmt/format.h>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {

void HashOracle::after_step(TimePoint now, std::size_t number, const node::Node& node) {
  static_assert(excluded("the hashes of replicas"));
  const wire::HashPoint point = node.newest_hash();
  if (std::exchange(newest_[number], point.index) == point.index) return;
  const auto term = node.core().term_at(point.index);
  if (point.index == LogIndex{} || !term || left_out_.contains(number)) return;
  const auto [said, fresh] =
      said_.emplace(std::pair(point.index, *term), Said{.hash = point.hash, .by = number});
  if (fresh) return;
  if (said->second.by != number) {
    ++compared_;
    violations_.judged("replicas differ");
  }
  if (said->second.hash == point.hash) return;
  violations_.report(
      now, "replicas differ",
      fmt::format("database hashes at index {}: {} had {:016x}, {} has {:016x}{}",
                  point.index.value, names_[said->second.by], said->second.hash, names_[number],
                  point.hash, said->second.by == number ? " after applying the log again" : ""));
}

}  // namespace lockstep::sim
