#include "sim/features/transactions/oracles/time_order.h"

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <string>

#include "sim/features/transactions/oracles/workload_log.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::hrana {
namespace {

constexpr Rule kTimeOrderRule{"entry timestamp decreased"};

// The term of each write whose whole transaction ran under one leader, by the text of its tag.
std::map<std::string, Term> terms_of_writes(const std::deque<Transcript>& streams) {
  std::map<std::string, Term> terms;
  for (const Transcript& stream : streams) {
    for (const Transaction& transaction : stream.transactions()) {
      if (transaction.end != Transaction::End::committed ||
          (may_change_leader(transaction.began, transaction.ended) &&
           excluded("times across a change of leader")))
        continue;
      for (const Event& event : transaction.events)
        if (event.shown != Event::Shown::description)
          terms.emplace(std::to_string(event.statement.tag()), transaction.ended.newest_term);
    }
  }
  return terms;
}

void judge_history_rows(const Outcome& history, const std::map<std::string, Term>& terms,
                        Violations& violations, TimePoint now) {
  std::map<Term, std::int64_t> latest;
  for (const auto& row : history.rows) {
    const auto term = terms.find(row.at(0));
    if (term == terms.end()) continue;
    const std::int64_t time = std::stoll(row.at(1));
    std::int64_t& before = latest.try_emplace(term->second, time).first->second;
    violations.judged(kTimeOrderRule);
    if (time < before)
      violations.report(now, kTimeOrderRule,
                        fmt::format("the write with the tag {} stored a time {} ms before that of "
                                    "the previous write, and both committed in term {}",
                                    row.at(0), before - time, term->second.value));
    before = time;
  }
}

}  // namespace

void judge_time_order(const std::deque<Transcript>& streams, Violations& violations,
                      TimePoint now) {
  const std::map<std::string, Term> terms = terms_of_writes(streams);
  Outcome pages;  // If responses are short, the history is read once, in pages.
  for (const Transcript& stream : streams) {
    for (const Transaction& transaction : stream.transactions()) {
      for (const Event& event : transaction.events) {
        const auto& rows = event.outcome.rows;
        if (event.statement.sql == kHistoryTimes)
          judge_history_rows(event.outcome, terms, violations, now);
        else if (event.statement.sql.starts_with(kHistoryTimes))
          pages.rows.insert(pages.rows.end(), rows.begin(), rows.end());
      }
    }
  }
  judge_history_rows(pages, terms, violations, now);
}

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
