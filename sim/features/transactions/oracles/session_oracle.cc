#include "sim/features/transactions/oracles/session_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/transactions/oracles/conflicts.h"
#include "sim/features/transactions/oracles/stream_replay.h"
#include "sim/features/transactions/oracles/workload_log.h"
#include "sim/machine/trace.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::hrana {
namespace {

constexpr Rule kResultRule{"transaction differs from plain SQLite"};
constexpr Rule kOutcomeRule{"transaction outcome contradicts response"};
constexpr Rule kConflictRule{"needless conflict"};
constexpr Rule kKeyRule{"wrong generated key"};

// The first write that succeeded and is not among `tags`, or null.
const Statement* write_outside(const Transaction& transaction, const std::set<std::int64_t>& tags) {
  for (const Event& each : transaction.events)
    if (each.statement.role == Role::write && each.outcome.is_ok() &&
        !tags.contains(each.statement.tag()))
      return &each.statement;
  return nullptr;
}

class SessionOracle {
 public:
  SessionOracle(const SessionHistory& history, Violations& violations, TimePoint now)
      : history_(history), violations_(violations), now_(now), streams_(history.streams.size()) {}

  void judge() {
    index_statements();
    const auto& entries = log_.entries();
    for (std::size_t i = 0; i < entries.size() && !violations_.any(); ++i) {
      judge_entry(entries[i]);
      // Streams can share an index, and a replica shows only the state after all of them.
      if (i + 1 < entries.size() && entries[i + 1].index == entries[i].index) continue;
      const auto stream = std::exchange(stream_with_reported_key_, std::nullopt);
      if (stream && !violations_.any()) judge_stored_keys(*stream, entries[i]);
    }
    for (std::size_t i = 0; i < streams_.size(); ++i) {
      hand_over(i);
      judge_up_to(i, history_.streams[i].transactions().size());
      streams_[i].replay.reset();
    }
  }

 private:
  // Where a tagged statement was sent.
  struct Origin {
    std::size_t stream = 0;
    std::size_t transaction = 0;  // The number of transactions, if it is undecided.
    const Undecided* undecided = nullptr;
    std::size_t step = 0;  // In `undecided`.
  };
  struct Stream {
    std::optional<StreamReplay> replay;
    std::size_t judged = 0;                // Transactions.
    std::size_t floor = 0;                 // The state after its newest commit.
    const Undecided* undecided = nullptr;  // The undecided request that has turned out to have run.
    bool has_handed_over = false;
  };

  void report(PlacedRule rule, std::size_t stream, const std::string& text) {
    violations_.report(now_, rule, fmt::format("Hrana stream {}: {}", stream, text));
  }

  StreamReplay& replay_of(std::size_t stream) {
    std::optional<StreamReplay>& replay = streams_[stream].replay;
    if (const auto predecessor = history_.streams[stream].predecessor()) hand_over(*predecessor);
    return replay ? *replay : replay.emplace(states_, history_.foreign_keys);
  }

  // The successor starts from the state before the stream's undecided request.
  void hand_over(std::size_t stream) {
    const Transcript& transcript = history_.streams[stream];
    const std::optional<std::size_t> successor = transcript.successor();
    if (!successor || std::exchange(streams_[stream].has_handed_over, true)) return;
    judge_up_to(stream, transcript.transactions().size() - (transcript.is_open() ? 1 : 0));
    const StreamReplay& replay = replay_of(stream);
    streams_[*successor]
        .replay.emplace(states_, history_.foreign_keys)
        .inherit(replay, transcript.is_open());
  }

  // A wrong rowid also makes results differ, so it is reported first.
  void report_replay(std::size_t stream, const Entry& entry, const std::string& differs) {
    if (const std::string objection = replay_of(stream).take_key_objection(); !objection.empty())
      report(kKeyRule, stream, fmt::format("at index {}, {}", entry.index.value, objection));
    if (!differs.empty())
      report(kResultRule, stream,
             fmt::format("in the transaction at index {}, {}", entry.index.value, differs));
  }

  void index_statements() {
    for (const Transcript& stream : history_.streams) {
      const auto& transactions = stream.transactions();
      for (std::size_t i = 0; i < transactions.size(); ++i)
        for (const Event& event : transactions[i].events)
          if (event.statement.role == Role::write && event.shown != Event::Shown::nothing)
            origins_[event.statement.tag()] = {stream.number(), i};
      for (const Undecided& call : stream.undecided())
        for (std::size_t i = 0; i < call.statements.size(); ++i)
          if (call.statements[i].role == Role::write)
            origins_[call.statements[i].tag()] = {stream.number(), transactions.size(), &call, i};
    }
  }

  // The state after all entries up to this index, as far as they are replayed.
  [[nodiscard]] std::size_t state_at(LogIndex index) const {
    return std::min(log_.state_at(index), states_.newest());
  }

  void judge_entry(const Entry& entry) {
    violations_.judged(kOutcomeRule);
    std::vector<Origin> origins;
    for (const Stamped& each : entry.statements) {
      const std::int64_t tag = each.statement.tag();
      if (tag == 0) continue;
      const auto origin = origins_.extract(tag);
      const bool is_shared =
          !origin.empty() && !origins.empty() && origins.back().stream != origin.mapped().stream;
      if (origin.empty() || is_shared)
        return violations_.report(
            now_, kOutcomeRule,
            fmt::format("index {} commits {}, which {}", entry.index.value, each.statement.text(),
                        is_shared ? "belongs to another stream than the statements before it"
                        : committed_tags_.contains(tag) ? "was committed before"
                                                        : "was reported to have had no effect"));
      committed_tags_.insert(tag);
      origins.push_back(origin.mapped());
      violations_.judged(kKeyRule, each.keys.size());
      violations_.judged("random seed reused");
      if (!seeds_.emplace(each.seed.low, each.seed.high).second)
        report("random seed reused", origins.back().stream,
               each.statement.text() + " has the seed of an earlier write");
    }
    const std::size_t stream = origins.front().stream;
    const auto& transactions = history_.streams[stream].transactions();
    const std::size_t last = origins.back().transaction;
    if (last == transactions.size() || transactions[last].end == Transaction::End::open)
      judge_undecided_entry(entry, origins);
    else
      judge_answered_entry(entry, stream, origins.front().transaction, last);
    if (violations_.any()) return;
    if (!replay_of(stream).end_entry())
      report(kOutcomeRule, stream,
             fmt::format("index {} commits a transaction that was still open", entry.index.value));
    report_replay(stream, entry, "");
    streams_[stream].floor = states_.newest();
    if (replay_of(stream).has_used_reported_key()) stream_with_reported_key_ = stream;
  }

  void judge_stored_keys(std::size_t stream, const Entry& entry) {
    violations_.judged(kKeyRule);
    const std::string differs =
        history_.stored_keys.difference_at(entry.index, states_.files.back());
    if (!differs.empty())
      report(kKeyRule, stream, fmt::format("after index {}, {}", entry.index.value, differs));
  }

  void note_key(const std::string& key, std::size_t stream, const Entry& entry) {
    if (key.empty()) return;
    violations_.judged("idempotent request executed twice");
    const auto [known, is_new] = index_of_key_.emplace(key, entry.index);
    if (known->second != entry.index)
      report("idempotent request executed twice", stream,
             fmt::format("the key '{}' committed at index {} and again at index {}", key,
                         known->second.value, entry.index.value));
  }

  // Only a request with a key has several transactions in its entry, or one that it rolled back.
  void judge_answered_entry(const Entry& entry, std::size_t stream, std::size_t first,
                            std::size_t last) {
    const auto contradict = [&](const std::string& why) {
      report(kOutcomeRule, stream,
             fmt::format("index {} commits a transaction that {}: {}", entry.index.value, why,
                         entry.text()));
    };
    if (first < streams_[stream].judged)
      return contradict("is partly or wholly in an earlier entry");
    judge_up_to(stream, first);
    StreamReplay& replay = replay_of(stream);
    replay.begin_entry();
    for (std::size_t i = first; i <= last && !violations_.any(); ++i) {
      const Transaction& transaction = history_.streams[stream].transactions()[i];
      const bool has_key = !transaction.key.empty();
      const bool is_single_failure = transaction.events.front().shown == Event::Shown::nothing;
      if (transaction.end != Transaction::End::committed && !is_single_failure &&
          (transaction.end == Transaction::End::aborted || !has_key))
        return contradict("was reported as rolled back");
      if (entry.index <= transaction.began.committed || entry.index > transaction.ended.committed)
        return contradict(fmt::format("ran while the commit index went from {} to {}",
                                      transaction.began.committed.value,
                                      transaction.ended.committed.value));
      if (entry.index > transaction.ended.position)
        return contradict(
            fmt::format("left its client at position {}", transaction.ended.position.value));
      if (const Statement* const missing = write_outside(transaction, entry.tags))
        return contradict("lacks " + missing->text());
      note_key(transaction.key, stream, entry);
      violations_.judged(kResultRule);
      report_replay(stream, entry, replay.run(transaction, entry.statements));
    }
    streams_[stream].judged = last + 1;
  }

  // The client has not seen the commit. The entry's own statements are replayed, but they must be a
  // whole transaction that the client has asked to commit.
  void judge_undecided_entry(const Entry& entry, const std::vector<Origin>& origins) {
    const std::size_t stream = origins.front().stream;
    const Transcript& transcript = history_.streams[stream];
    const auto& transactions = transcript.transactions();
    Stream& progress = streams_[stream];
    hand_over(stream);
    const auto contradict = [&](const std::string& why) {
      report(kOutcomeRule, stream,
             fmt::format("index {} commits {}, although {}", entry.index.value, entry.text(), why));
    };
    const auto first_unseen =
        std::ranges::find_if(origins, [](const Origin& each) { return each.undecided != nullptr; });
    const Undecided* const call =
        first_unseen != origins.end() ? first_unseen->undecided : ending_call(transcript);
    if (call == nullptr)
      return contradict("the client has not asked for a commit, or was told that it failed");
    if (progress.undecided != nullptr && progress.undecided != call)
      return contradict("another request with the same baton has run");
    const bool is_first_entry = std::exchange(progress.undecided, call) == nullptr;
    note_key(call->key, stream, entry);

    const auto before =
        std::span(call->statements).first(first_unseen != origins.end() ? first_unseen->step : 0);
    const bool has_seen_part = first_unseen != origins.begin();
    const bool continues =
        is_first_entry &&
        (has_seen_part || std::ranges::none_of(before, &Statement::may_end_transaction));
    if (continues && transcript.is_failed())
      return contradict("the server had rolled the transaction back");
    const bool is_open = !transactions.empty() && transactions.back().end == Transaction::End::open;
    const Transaction* const open = continues && is_open ? &transactions.back() : nullptr;
    judge_up_to(stream, std::min(origins.front().transaction,
                                 transactions.size() - (open != nullptr ? 1 : 0)));
    progress.judged = transactions.size();
    StreamReplay& replay = replay_of(stream);
    if (open != nullptr) {
      if (!can_end(*call)) return contradict("the client has not asked for a commit");
      if (const Statement* const missing = write_outside(*open, entry.tags))
        return contradict("the transaction also had " + missing->text());
      if (origins.front().transaction + 1 >= transactions.size())
        judge_seen_part(entry, stream, *open);
    }
    replay.begin_entry();
    // PRAGMAs that ran on a reader are in no entry. A write that follows one depends on its
    // success.
    for (const Statement& each : before)
      if (each.role == Role::setting) replay.run_unseen({each, {}, {}});
    for (const Stamped& each : entry.statements) {
      replay.run_unseen(each);
      if (open == nullptr || &each != entry.statements.data()) continue;
      for (const Event& event : open->events)
        if (event.statement.role == Role::setting && !event.is_on_writer && event.outcome.is_ok())
          replay.run_unseen({event.statement, {}, {}});
    }
  }

  void judge_seen_part(const Entry& entry, std::size_t stream, const Transaction& open) {
    violations_.judged(kResultRule);
    report_replay(
        stream, entry,
        replay_of(stream).try_at(states_.newest(), open, open.events.size(), entry.statements));
  }

  // A request with a key has an entry even if it rolls back.
  static bool can_end(const Undecided& call) {
    return std::ranges::any_of(call.statements, call.key.empty() ? &Statement::may_commit
                                                                 : &Statement::may_end_transaction);
  }

  // If several requests could have ended the transaction, the result has no key.
  const Undecided* ending_call(const Transcript& transcript) const {
    const Undecided* found = nullptr;
    for (const Undecided& each : transcript.undecided())
      if (can_end(each)) found = found == nullptr ? &each : &any_commit_;
    return found;
  }

  // Judges the stream's transactions before `end` that no entry has accounted for.
  void judge_up_to(std::size_t stream, std::size_t end) {
    for (std::size_t& next = streams_[stream].judged; next < end && !violations_.any(); ++next)
      judge_without_entry(stream, history_.streams[stream].transactions()[next]);
  }

  void judge_without_entry(std::size_t stream, const Transaction& transaction) {
    const Statement* const write = write_outside(transaction, {});
    // A second run gets the response of the first one, and is rolled back.
    const bool is_superseded = transaction.is_rerun && index_of_key_.contains(transaction.key);
    const bool is_committed = transaction.end == Transaction::End::committed && !is_superseded;
    violations_.judged(kOutcomeRule);
    if (is_committed && write != nullptr)
      return report(kOutcomeRule, stream,
                    write->text() + " was reported as committed, but no committed entry holds it");
    const std::size_t all =
        transaction.events.size() -
        (is_superseded && transaction.end == Transaction::End::committed ? 1 : 0);
    const auto on_snapshot = std::min(
        all,
        static_cast<std::size_t>(std::ranges::find(transaction.events, true, &Event::is_on_writer) -
                                 transaction.events.begin()));
    const std::size_t floor = streams_[stream].floor;
    const std::size_t current = std::max(floor, state_at(transaction.began.committed));
    // A commit on the writer has checked the reads before it, whatever their level was.
    const bool is_checked =
        is_committed && std::ranges::any_of(transaction.events, [](const Event& each) {
          return each.statement.role == Role::begin_immediate && each.outcome.is_ok();
        });
    const std::size_t oldest =
        is_checked ? current : std::max(floor, state_at(transaction.began.position));
    const auto snapshot = find_state(stream, transaction, is_committed ? all : on_snapshot, oldest,
                                     std::max(oldest, state_at(transaction.ended.position)), false);
    const bool has_conflict = !transaction.conflict.empty();
    if (!snapshot || is_committed || (on_snapshot == all && !has_conflict)) return;
    judge_constraint_errors(stream, transaction, all, current);

    // The writer may be ahead of the committed log or, on a deposed leader, behind it. Only
    // the leader that has proposed a write can show it before it is committed.
    const auto proposed =
        log_.state_after_proposals(transaction.ended.proposals, transaction.began.oldest_term);
    if (!proposed && excluded("results of write transactions that do not commit"))
      return replay_of(stream).skip(transaction);
    const std::size_t newest =
        std::clamp(proposed.value_or(states_.newest()), floor, states_.newest());
    if (on_snapshot < all && !find_state(stream, transaction, all, floor, newest, true)) return;
    if (has_conflict) judge_conflict(stream, transaction, floor, newest);
  }

  // What a transaction has seen up to a constraint error was committed when the error arrived.
  void judge_constraint_errors(std::size_t stream, const Transaction& transaction,
                               std::size_t count, std::size_t oldest) {
    for (std::size_t i = 0; i < count; ++i) {
      const Event& event = transaction.events[i];
      if (event.outcome.code == "SQLITE_CONSTRAINT")
        find_state(stream, transaction, i + 1, oldest, std::max(oldest, state_at(event.committed)),
                   true);
    }
  }

  // Returns a state on which the first `count` events have the results that the client saw.
  std::optional<std::size_t> find_state(std::size_t stream, const Transaction& transaction,
                                        std::size_t count, std::size_t oldest, std::size_t newest,
                                        bool newest_first) {
    if (count == 0) return oldest;
    violations_.judged(kResultRule);
    std::string differs;
    std::size_t furthest = 0;
    for (std::size_t i = 0; i <= newest - oldest; ++i) {
      const std::size_t state = newest_first ? newest - i : oldest + i;
      const std::string found = replay_of(stream).try_at(state, transaction, count);
      if (found.empty()) return state;
      if (i > 0 && replay_of(stream).reached() <= furthest) continue;
      furthest = replay_of(stream).reached();
      differs = fmt::format("at index {}, {}", log_.index_of(state), found);
    }
    report(kResultRule, stream,
           fmt::format("a transaction that began at {} s and changed nothing matches no state from "
                       "index {} to {}; {}",
                       seconds_text(transaction.began.time), log_.index_of(oldest),
                       log_.index_of(newest), differs));
    return std::nullopt;
  }

  void judge_conflict(std::size_t stream, const Transaction& transaction, std::size_t floor,
                      std::size_t newest) {
    // Only a deposed leader or a session read can be behind the commits that preceded the
    // transaction.
    const std::size_t oldest =
        may_change_leader(transaction.began, transaction.ended)
            ? floor
            : std::clamp(state_at(transaction.began.position), floor, newest);
    const auto matching =
        find_state(stream, transaction, transaction.events.size(), oldest, newest, false);
    if (!matching) return;
    const Conflict conflict =
        find_conflict(states_, replay_of(stream).session(), transaction, *matching, newest);
    // Plain SQLite cannot repeat a transaction that depends on unseen or reserved rowids.
    if (conflict == Conflict::unknown && excluded("conflicts with hidden causes")) return;
    violations_.judged(kConflictRule);
    if (conflict != Conflict::needless) return;
    report(kConflictRule, stream,
           fmt::format("a transaction failed at {} s with {}, but its "
                       "statements return the same on every state from index {} to {}",
                       seconds_text(transaction.ended.time), transaction.conflict,
                       log_.index_of(*matching), log_.index_of(newest)));
  }

  const SessionHistory& history_;
  Violations& violations_;
  const TimePoint now_;
  const Undecided any_commit_{.statements = {{.role = Role::commit}}};
  const WorkloadLog log_{history_.raft, history_.writes};
  States states_;
  std::vector<Stream> streams_;
  std::optional<std::size_t> stream_with_reported_key_;  // At the index that is being judged.
  std::map<std::int64_t, Origin> origins_;  // By tag. A committed statement is removed.
  std::set<std::int64_t> committed_tags_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> seeds_;
  std::map<std::string, LogIndex> index_of_key_;
};

}  // namespace

void judge_sessions(const SessionHistory& history, Violations& violations, TimePoint now) {
  SessionOracle(history, violations, now).judge();
}

}  // namespace lockstep::sim::hrana
