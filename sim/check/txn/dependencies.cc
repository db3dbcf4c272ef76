#include "sim/check/txn/dependencies.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/bugs.h"

namespace lockstep::check {

namespace {

bool may_have_happened(const Transaction& t) {
  return t.outcome != Outcome::fail;
}

}  // namespace

Dependencies::Dependencies(const ListHistory& history, const Versions& versions)
    : transactions_(static_cast<std::uint32_t>(history.transactions.size())),
      helpers_(transactions_),
      readers_(history.names.size()),
      unseen_(history.names.size()) {
  add_reads(history, versions);
  for (Name key = 0; key < history.names.size(); ++key) {
    add_appends(history, versions, key);
    add_unseen(key, versions.order(key).size());
  }
  add_processes(history);
  add_realtime(history);
  sort();
  readers_ = {};
  unseen_ = {};
}

void Dependencies::add(std::uint32_t from, Edge edge) {
  if (from != edge.to) raw_.push_back({from, edge});
}

// wr; and who saw which state, for rw.
void Dependencies::add_reads(const ListHistory& history, const Versions& versions) {
  for (std::uint32_t i = 0; i < transactions_; ++i) {
    const Transaction& t = history.transactions[i];
    if (!may_have_happened(t)) continue;
    for (const ListStep& step : t.steps) {
      std::uint32_t state = 0;
      if (step.appends) {
        const Append* own = versions.find(step.key, step.element);
        if (own->place == kNobody) unseen_[step.key].emplace_back(i, step.element);
        continue;
      }
      if (!step.known) continue;
      if (!step.seen.empty()) {
        const Append* last = versions.find(step.key, step.seen.back());
        if (last == nullptr) continue;
        if (may_have_happened(history.transactions[last->by])) {
          add(last->by, {i, Link::wr, step.key, step.seen.back()});
        }
        if (last->place == kNobody) continue;
        state = last->place + 1;
      }
      auto& readers = readers_[step.key];
      if (readers.size() <= state) readers.resize(state + 1);
      if (readers[state].empty() || readers[state].back() != i) readers[state].push_back(i);
    }
  }
}

// ww and rw along what was seen of the key.
void Dependencies::add_appends(const ListHistory& history, const Versions& versions, Name key) {
  const std::vector<Name>& order = versions.order(key);
  const auto writer = [&](std::size_t place) {
    const Append* append = versions.find(key, order[place]);
    const bool counts = append != nullptr && may_have_happened(history.transactions[append->by]);
    return counts ? append->by : kNobody;
  };
  std::uint32_t before = kNobody;
  for (std::size_t place = 0; place < order.size(); ++place) {
    const std::uint32_t by = writer(place);
    if (by != kNobody) {
      if (before != kNobody) add(before, {by, Link::ww, key, order[place]});
      const bool skips = LOCKSTEP_BUG(judge_skips_empty_lists) && place == 0;
      if (place < readers_[key].size() && !skips) {
        for (const std::uint32_t reader : readers_[key][place]) {
          add(reader, {by, Link::rw, key, order[place]});
        }
      }
    }
    before = by;
  }
  // What nobody saw came after everything that somebody saw.
  if (before == kNobody) return;
  for (const auto& [by, element] : unseen_[key]) add(before, {by, Link::ww, key, element});
}

// Whoever saw the last state came before all whose appends nobody saw, but not before itself. Two
// chains of helpers lead to all writers up to one, and to all from one on.
void Dependencies::add_unseen(Name key, std::size_t last) {
  if (readers_[key].size() <= last || unseen_[key].empty()) return;
  std::vector<std::pair<std::uint32_t, Name>> writers = unseen_[key];  // ascending, each once
  const auto same = [](const auto& a, const auto& b) { return a.first == b.first; };
  writers.erase(std::unique(writers.begin(), writers.end(), same), writers.end());
  const auto count = static_cast<std::uint32_t>(writers.size());
  const std::uint32_t up_to = helpers_;
  const std::uint32_t from_on = helpers_ + count;
  helpers_ += 2 * count;
  for (std::uint32_t i = 0; i < count; ++i) {
    const Edge to_writer{writers[i].first, Link::pass, key, writers[i].second};
    add(up_to + i, to_writer);
    add(from_on + i, to_writer);
    if (i > 0) add(up_to + i, {up_to + i - 1});
    if (i + 1 < count) add(from_on + i, {from_on + i + 1});
  }
  for (const std::uint32_t reader : readers_[key][last]) {
    const auto own =
        std::ranges::lower_bound(writers, reader, {}, &std::pair<std::uint32_t, Name>::first);
    const auto at = static_cast<std::uint32_t>(own - writers.begin());
    if (own == writers.end() || own->first != reader) {
      add(reader, {from_on, Link::rw});
      continue;
    }
    if (at > 0) add(reader, {up_to + at - 1, Link::rw});
    if (at + 1 < count) add(reader, {from_on + at + 1, Link::rw});
  }
}

void Dependencies::add_processes(const ListHistory& history) {
  std::vector<std::tuple<std::uint64_t, std::int64_t, std::uint32_t>> order;
  for (std::uint32_t i = 0; i < transactions_; ++i) {
    const Transaction& t = history.transactions[i];
    if (t.outcome == Outcome::ok) order.emplace_back(t.process, t.returned, i);
  }
  std::ranges::sort(order);
  for (std::size_t i = 1; i < order.size(); ++i) {
    if (std::get<0>(order[i]) != std::get<0>(order[i - 1])) continue;
    add(std::get<2>(order[i - 1]), {std::get<2>(order[i]), Link::process});
  }
}

// A chain of helpers, one for each return; a transaction hangs on the last return before its call.
void Dependencies::add_realtime(const ListHistory& history) {
  std::vector<std::pair<std::int64_t, std::uint32_t>> returns;
  for (std::uint32_t i = 0; i < transactions_; ++i) {
    const Transaction& t = history.transactions[i];
    if (t.outcome == Outcome::ok) returns.emplace_back(t.returned, i);
  }
  std::ranges::sort(returns);
  const std::uint32_t chain = helpers_;
  helpers_ += static_cast<std::uint32_t>(returns.size());
  for (std::uint32_t i = 0; i < returns.size(); ++i) {
    add(returns[i].second, {chain + i, Link::realtime});
    if (i + 1 < returns.size()) add(chain + i, {chain + i + 1});
  }
  for (std::uint32_t i = 0; i < transactions_; ++i) {
    const Transaction& t = history.transactions[i];
    if (!may_have_happened(t)) continue;
    const auto after = std::ranges::lower_bound(returns, std::pair(t.called, std::uint32_t{0}));
    if (after == returns.begin()) continue;
    add(chain + static_cast<std::uint32_t>(after - returns.begin()) - 1, {i});
    has_realtime_ = true;
  }
}

void Dependencies::sort() {
  first_.assign(helpers_ + 1, 0);
  for (const Raw& raw : raw_) {
    ++first_[raw.from + 1];
    ++counts_[static_cast<std::size_t>(raw.edge.link)];
  }
  for (std::size_t i = 1; i < first_.size(); ++i) first_[i] += first_[i - 1];
  std::vector<std::uint32_t> at(first_.begin(), first_.end() - 1);
  edges_.resize(raw_.size());
  for (const Raw& raw : raw_) edges_[at[raw.from]++] = raw.edge;
  raw_ = {};
}

bool Dependencies::any(Order order) const {
  const auto has = [this](Link link) { return counts_[static_cast<std::size_t>(link)] > 0; };
  if (has(Link::ww) || has(Link::wr) || has(Link::rw)) return true;
  return order == Order::realtime ? has_realtime_ : order == Order::process && has(Link::process);
}

}  // namespace lockstep::check
