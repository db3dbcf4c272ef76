#include "sim/soak/ledger.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "base/check.h"

namespace lockstep::sim {
namespace {

const RowCommit& newest_that(const std::deque<RowCommit>& commits, auto predicate) {
  const auto found = std::find_if(commits.rbegin(), commits.rend(), predicate);
  return found == commits.rend() ? commits.front() : *found;
}

}  // namespace

void Ledger::append(RowCommit commit) {
  CHECK(commit.id == newest().id + 1);
  TableState state = newest().after;
  const auto add = [&state](const RowWrite& row, std::int64_t sign) {
    state.rows += sign;
    state.token_sum += sign * row.token;
    state.bytes += sign * static_cast<std::int64_t>(row.bytes);
  };
  state.last_id = commit.id;
  add(rows_.emplace_back(commit.write), 1);
  if (std::ssize(rows_) > rows_max_) {
    add(rows_.front(), -1);
    rows_.pop_front();
  }
  commit.after = state;
  commits_.push_back(commit);
}

void Ledger::forget_before(std::uint64_t index, TimePoint time) {
  while (commits_.size() > 1 && commits_[1].index < index && commits_[1].acknowledged < time)
    commits_.pop_front();
}

const RowCommit* Ledger::find(std::int64_t id) const {
  if (id < commits_.front().id || id > newest().id) return nullptr;
  return &commits_[static_cast<std::size_t>(id - commits_.front().id)];
}

const RowCommit& Ledger::at_index(std::uint64_t index) const {
  return newest_that(commits_, [index](const RowCommit& each) { return each.index <= index; });
}

const RowCommit& Ledger::acknowledged_before(TimePoint time) const {
  return newest_that(commits_, [time](const RowCommit& each) { return each.acknowledged < time; });
}

const RowCommit& Ledger::sent_before(TimePoint time) const {
  return newest_that(commits_, [time](const RowCommit& each) { return each.sent < time; });
}

}  // namespace lockstep::sim
