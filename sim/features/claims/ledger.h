// The transactions of the claim drill, their SQL, and what their clients have seen. The statements
// are simple enough for an oracle to know which of them show a key, a time or a random value.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/stream/value.h"
#include "sim/world/world.h"

namespace lockstep::sim::claims {

inline constexpr std::array kLedgerSchema = {
    "CREATE TABLE IF NOT EXISTS cl_rows(id INTEGER PRIMARY KEY, txn, part, at, token)",
    "CREATE TABLE IF NOT EXISTS cl_notes(txn, part, at, token, PRIMARY KEY(txn, part)) "
    "WITHOUT ROWID",
    "CREATE TABLE IF NOT EXISTS cl_cells(cell INTEGER PRIMARY KEY, value)",
    "INSERT OR IGNORE INTO cl_cells VALUES(0, 0), (1, 0), (2, 0)"};
// Each statement ends with a comment that has this text and the number of its transaction.
inline constexpr std::string_view kLedgerTag = "/* claims ";
inline constexpr char kLedgerPragma[] = "automatic_index";

// The generated values of a row.
struct Generated {
  std::optional<std::int64_t> key = {};
  std::optional<std::int64_t> time = {};
  std::optional<std::int64_t> token = {};
};

struct Operation {
  enum class Kind : std::uint8_t {
    insert,   // Adds a row with a generated key, the time and a random token.
    note,     // Does the same without a key, so that a second commit would have the same result.
    set,      // Gives the client's cell a value, which it may have already.
    poll,     // Counts the rows that other transactions have inserted, and adds up their numbers.
    setting,  // Gives kLedgerPragma a value.
    padding,  // Is a query whose arguments give the transaction its Transaction::Size.
  };

  [[nodiscard]] bool adds_row() const { return kind == Kind::insert || kind == Kind::note; }
  // No other commit and no later time can change its result.
  [[nodiscard]] bool is_blind() const {
    return kind == Kind::note ? !shows : kind != Kind::insert && kind != Kind::poll;
  }

  Kind kind = Kind::insert;
  bool shows = false;  // It returns its time and its token.
  std::int64_t value = 0;
  Generated seen = {};
  std::array<std::int64_t, 2> polled = {};
};

// A time, and the commit index at that time.
struct Instant {
  TimePoint time = kNever;
  LogIndex committed = LogIndex{UINT64_MAX};
};
Instant instant_of(const World& world);

struct Transaction {
  enum class Form : std::uint8_t {
    immediate,
    deferred,
    savepoint,
    exclusive,
    one_request,   // BEGIN IMMEDIATE to COMMIT, with the option empty-commit.
    single_write,  // One statement, to /db/execute or in a pipeline with a key.
  };
  // Its size in relation to the limit on a transaction that can be repeated.
  enum class Size : std::uint8_t { small, at_limit, beyond_limit };
  enum class End : std::uint8_t { unknown, committed, no_effect };
  struct Pause {
    TimePoint from;
    TimePoint to;
  };
  // By this time, the leader of this term had cancelled the transaction or timed it out.
  struct Ending {
    TimePoint time;
    Term term;
  };

  [[nodiscard]] bool adds_rows() const;
  [[nodiscard]] bool only_polls() const;
  // The statement that begins it, one for each operation, and the one that commits.
  [[nodiscard]] std::vector<std::string> statements() const;
  [[nodiscard]] std::string text() const;
  // The arguments of the operation of Kind::padding, which is at `part`.
  [[nodiscard]] std::vector<client::Value> padding(std::size_t part) const;

  Form form = Form::immediate;
  std::vector<Operation> operations = {};
  Size size = Size::small;
  std::size_t number = 0;
  std::size_t cell = 0;
  bool is_promised = false;  // See Scene::is_promised.
  bool is_one_step = false;  // The leader runs it and commits it at once.

  End end = End::unknown;
  std::string error = {};
  Instant began = {};
  std::optional<Term> first_term = {};  // Of the leader when it began, if there was only one.
  TimePoint locked = kNever;            // When a response first showed that it had the writer.
  Instant commit_called = {};
  Instant ended = {};
  std::vector<Pause> pauses = {};
  std::optional<Ending> ending = {};
  std::size_t node = 0;             // On which it took the writer.
  bool has_lost_response = false;   // The network has delivered a request, but not its response.
  bool has_reused_baton = false;    // A late request has arrived after the client had repeated it.
  bool is_claimed = false;          // A leader has accepted a claim of it.
  bool has_outlived_node = false;   // Its node was killed between `locked` and `commit_called`.
  bool has_met_node_fault = false;  // A fault has hit its node or the leader, or two nodes.
};

// Each is at the position of its number.
using Ledger = std::deque<Transaction>;

// The committed entries that hold a transaction, by its number.
using Commits = std::multimap<std::size_t, raft::Position>;
Commits commits_in_log(const World& world);

}  // namespace lockstep::sim::claims
