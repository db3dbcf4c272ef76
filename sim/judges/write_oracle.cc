#include "sim/judges/write_oracle.h"

#include <fmt/format.h>

#include "wire/command.h"

namespace lockstep::sim {

void judge_content(Violations& violations, TimePoint now, const raft::Entry& entry) {
  const auto report = [&](Rule rule, std::string_view what) {
    violations.report(
        now, rule,
        fmt::format("entry {} (term {}) holds {}", entry.index.value, entry.term.value, what));
  };
  violations.judged("SQL statement in the log");
  if (entry.kind == raft::EntryKind::command)
    report("SQL statement in the log", "a request, which replicas would have to execute");
  violations.judged("rolled-back row in the log");
  if (entry.payload.view().contains(kRolledBackText))
    report("rolled-back row in the log", "a row of a transaction that was rolled back");
}

void WriteOracle::proposed(TimePoint now, raft::Position at, ExecutedWrite write) {
  if (const auto command = wire::decode_command(write.command)) {
    WallTime& latest = stamps_.try_emplace(at.term, command->stamp).first->second;
    violations_.judged("entry timestamp decreased");
    if (command->stamp < latest)
      violations_.report(
          now, "entry timestamp decreased",
          fmt::format("a request of entry {} (term {}) is stamped {} ms before the previous one",
                      at.index.value, at.term.value, latest.unix_ms - command->stamp.unix_ms));
    latest = command->stamp;
  }
  batches_[{at.index, at.term}].push_back(std::move(write));
}

std::span<const ExecutedWrite> WriteOracle::writes(LogIndex index, Term term) const {
  const auto found = batches_.find({index, term});
  if (found == batches_.end()) return {};
  return found->second;
}

}  // namespace lockstep::sim
