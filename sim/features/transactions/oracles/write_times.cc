#include "sim/features/transactions/oracles/write_times.h"

#include <fmt/format.h>

#include <cstdint>
#include <map>

#include "sim/features/transactions/oracles/workload_log.h"

namespace lockstep::sim::hrana {

void judge_write_times(const std::deque<Transcript>& streams, const RaftOracle& raft,
                       const WriteOracle& writes) {
  std::map<std::int64_t, const Transaction*> by_tag;
  for (const Transcript& stream : streams)
    for (const Transaction& transaction : stream.transactions())
      for (const Event& event : transaction.events)
        if (transaction.end == Transaction::End::committed && event.statement.role == Role::write)
          by_tag.emplace(event.statement.tag(), &transaction);
  const WorkloadLog log(raft, writes);
  for (const Entry& entry : log.entries()) {
    for (const Stamped& each : entry.statements) {
      const auto found = by_tag.find(each.statement.tag());
      if (found == by_tag.end() || found->first == 0) continue;
      writes.judge_time(fmt::format("index {}: {}", entry.index.value, each.statement.sql),
                        each.time, found->second->began.time, found->second->ended.time);
    }
  }
}

}  // namespace lockstep::sim::hrana
