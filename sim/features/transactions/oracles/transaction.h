// The transactions of a Hrana stream, as its client has seen them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::hrana {

// The state of the cluster when a client sends a request or receives a response.
struct Moment {
  TimePoint time = {};
  LogIndex committed = {};  // The highest commit index of any node.
  // The position of a client with session reads, if it has one, and otherwise `committed`. Its
  // later reads see at least this index, and all that it has seen so far is at or below it.
  LogIndex position = {};
  std::size_t proposals = 0;  // The size of WriteOracle::stream_proposals().
  // The term of the newest committed entry or, if it is lower, the term of a deposed leader.
  Term oldest_term = {};
  Term newest_term = {};               // Of any node so far.
  std::vector<TimePoint> clocks = {};  // The monotonic clock of each machine.
  bool is_version_2 = true;            // Every running node knows that it is committed.
  // The last moment so far at which it could affect a request.
  std::optional<TimePoint> memory_pressure = {};
  std::optional<TimePoint> outage = {};  // The same for any of kOutages.
  // After this silence of a node, the leader forgets its transactions. A seed can shorten it.
  Duration owner_expiry = seconds(60);
  // These only grow. Two moments with the same count had no such event between them.
  std::uint64_t node_changes = 0;      // A node started or ended, or the members changed.
  std::uint64_t lost_leaders = 0;      // A node stopped following the leader that it knew.
  std::uint64_t concurrent_steps = 0;  // A leader ran in concurrent mode.
  std::uint64_t locking_steps = 0;     // A leader ran in the default mode.
  std::uint64_t suspended_steps = 0;   // A leader ran while a transaction was suspended.
  std::uint64_t idle_timeouts = 0;     // The writer's holder reached the idle timeout.
  std::uint64_t reserving_steps = 0;   // A leader ran that may have had concurrent transactions.
  std::uint64_t appends = 0;           // A leader's log grew.
};

[[nodiscard]] inline bool may_change_leader(const Moment& from, const Moment& to) {
  return from.oldest_term != to.newest_term;
}

// An upper bound, by the fastest clock.
[[nodiscard]] inline Duration elapsed(const Moment& from, const Moment& to) {
  Duration longest{};
  for (std::size_t i = 0; i < from.clocks.size(); ++i)
    longest = std::max(longest, to.clocks[i] - from.clocks[i]);
  return longest;
}

// Whether the leader may have lost a transaction, and with it the rowids that it had reserved.
[[nodiscard]] inline bool may_be_forgotten(const Moment& from, const Moment& to) {
  return may_change_leader(from, to) ||
         (to.outage >= from.time && elapsed(from, to) >= to.owner_expiry);
}

// A statement that SQLite has executed, with or without an SQL error.
struct Event {
  enum class Shown : std::uint8_t {
    all,
    no_rows,      // The client did not want them.
    status,       // It was part of a sequence.
    description,  // It was only described.
    nothing,      // It failed for lack of a resource. Only the change counters may have changed.
  };
  Statement statement;
  Outcome outcome;
  Shown shown = Shown::all;
  bool is_on_writer = false;  // It may have run on the writer, and not on a snapshot.
  LogIndex committed = {};    // Moment::position when the response arrived.
};

// An explicit transaction, or one statement outside of a transaction.
struct Transaction {
  enum class End : std::uint8_t {
    open,
    committed,    // Also if it is a single statement that failed with an SQL error.
    rolled_back,  // By ROLLBACK or by a conflict clause.
    aborted,      // By the server, or because the stream was closed.
  };
  std::vector<Event> events = {};
  End end = End::open;
  bool is_read_only = false;
  // The error that ended it, if only a repeat with another outcome can justify that error.
  std::string conflict = {};
  // The statements of the request that got this error.
  std::vector<Statement> conflicting = {};
  Moment began = {};  // When its first request was sent.
  Moment ended = {};  // When the response to its last request arrived.
  // These describe its last request.
  std::string key = {};
  bool is_rerun = false;

  [[nodiscard]] bool is_exclusive() const {
    return !events.empty() && events.front().statement.sql.contains("EXCLUSIVE");
  }
  [[nodiscard]] bool may_be_locking() const {
    return is_exclusive() || began.locking_steps != ended.locking_steps;
  }
  [[nodiscard]] bool may_be_concurrent() const {
    return !is_exclusive() && began.concurrent_steps != ended.concurrent_steps;
  }
  // Whether its generated rowids may differ from SQLite's own. Only concurrent mode reserves any.
  [[nodiscard]] bool may_skip_keys() const {
    return ended.concurrent_steps > 0 &&
           (began.suspended_steps != ended.suspended_steps || may_change_leader(began, ended));
  }
};

// Statements that may have run, with outcomes that the client does not know.
struct Undecided {
  std::vector<Statement> statements = {};
  std::string key = {};
};

}  // namespace lockstep::sim::hrana
