#include "sim/features/transactions/oracles/workload_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace lockstep::sim::hrana {
namespace {

Stamped stamped_of(const StreamStatement& observed) {
  const wire::Command command = wire::decode_command(observed.command).value();
  return {.statement = statement_of(command.statements.front()),
          .time = command.stamp,
          .seed = command.seed,
          .keys = observed.keys};
}

}  // namespace

Statement statement_of(const wire::Statement& text) {
  Statement statement{.sql = std::string(text.sql)};
  const auto copy = []<class T>(const T& value) -> sql::Cell {
    if constexpr (std::is_same_v<T, std::string_view>)
      return std::string(value);
    else if constexpr (std::is_same_v<T, wire::BlobBytes>)
      return sql::Bytes{std::string(value.bytes)};
    else
      return value;
  };
  for (const wire::Parameter& each : text.parameters)
    statement.arguments.push_back({std::string(each.name), std::visit(copy, each.value)});
  return statement;
}

std::string Entry::text() const {
  std::string all;
  for (const Stamped& each : statements) all += (all.empty() ? "" : "; ") + each.statement.text();
  return fmt::format("[{:.700}]", all);
}

WorkloadLog::WorkloadLog(const RaftOracle& raft, const WriteOracle& writes) {
  const auto& committed = raft.committed();
  Prefix prefix;
  prefixes_.push_back(prefix);
  for (const StreamProposal& proposal : writes.stream_proposals()) {
    Entry entry{.index = proposal.at.index};
    for (const StreamStatement& each : proposal.statements)
      entry.tags.insert(entry.statements.emplace_back(stamped_of(each)).statement.tag());
    entry.tags.erase(0);
    const bool is_committed = entry.index.value <= committed.size() &&
                              committed[entry.index.value - 1].term == proposal.at.term;
    if (!entry.tags.empty() && !is_committed)
      prefix.lost = std::max(prefix.lost.value_or(Term{}), proposal.at.term);
    if (!entry.tags.empty() && is_committed) entries_.push_back(std::move(entry));
    prefix.state = entries_.size();
    prefixes_.push_back(prefix);
  }
}

std::size_t WorkloadLog::state_at(LogIndex index) const {
  const auto after = std::ranges::upper_bound(entries_, index, {}, &Entry::index);
  return static_cast<std::size_t>(after - entries_.begin());
}

std::uint64_t WorkloadLog::index_of(std::size_t state) const {
  return state == 0 ? 0 : entries_[state - 1].index.value;
}

std::optional<std::size_t> WorkloadLog::state_after_proposals(std::size_t count, Term since) const {
  const Prefix& prefix = prefixes_[count];
  if (prefix.lost && *prefix.lost >= since) return std::nullopt;
  return prefix.state;
}

}  // namespace lockstep::sim::hrana
