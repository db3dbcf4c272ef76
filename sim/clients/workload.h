// Workload: what simulated clients ask, as requests of the public API, and what the answers mean
// for the record that is judged at the end.
//
// Tables: kv (registers with unique values), counter (one number that only grows), bank (transfers
// keep the sum), noise (rows full of what replicas could disagree on), and those of transactions.h
// and queued.h.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/handler.h"
#include "base/rng.h"
#include "sim/check/history/history.h"
#include "sim/check/txn/lists.h"
#include "sim/clients/answer.h"
#include "sim/clients/any_request.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

inline constexpr std::int64_t kAccounts = 3;
inline constexpr std::int64_t kBalance = 100;  // of each account at first

struct Tag {
  std::int64_t value = 0;
  check::Outcome outcome = check::Outcome::info;
  bool has_key = false;  // sent again and again under one Idempotency-Key
};

// Of one counter.
struct Increments {
  std::uint64_t ok = 0;
  std::uint64_t unknown = 0;
};

// An answer to a request of any_request.h.
struct GivenAnswer {
  AnyRequest asked;
  std::string body;
  TimePoint sent = {};
  TimePoint received = {};
};

// To one that only read: of the state behind one of these entries.
struct GivenRead {
  GivenAnswer answer;
  LogIndex first;
  LogIndex last;
};

// Everything clients did and saw.
struct Record {
  check::History history{.operations = {}, .log = {}, .unit = check::TimeUnit::nanosecond};
  check::ListHistory lists{.transactions = {}, .names = {}, .unit = check::TimeUnit::nanosecond};
  std::vector<Tag> tags;                            // rows inserted into noise
  std::vector<Tag> queued;                          // rows inserted into queued
  std::multimap<std::uint64_t, GivenAnswer> given;  // by the index of the entry
  std::vector<GivenRead> reads;
  Increments increments;        // of the first counter
  Increments keyed_increments;  // of the second one, for requests with a key
  std::int64_t last_value = 0;  // unique values are numbered from 1
  struct Count {
    std::uint64_t ok = 0, failed = 0, unknown = 0;
  };
  std::array<Count, kActs> counts{};
  // Of each machine and start: the rows that its queue took, by their sequence numbers.
  std::map<std::pair<std::size_t, std::uint64_t>, std::map<std::int64_t, std::int64_t>> queues;
  [[nodiscard]] std::uint64_t operations() const;
};

// One request of a client, and what is needed to understand its answer.
struct Task {
  Act act = Act::write;
  check::Level level = check::Level::linearizable;
  std::int64_t key = 0;
  std::int64_t value = 0;
  std::int64_t expected = 0;
  std::uint64_t seed = 0;  // of statements that a grammar makes
  std::size_t machine = 0;
  std::uint64_t min_index = 0;  // of a read: to see this entry at least
  std::size_t bytes = 0;        // that the command is to have at least, if it writes or inserts
  bool by_backup = false;       // it reads a table as /db/backup gives it
  Duration freshness{};         // of a read at `none`; zero: any age
  bool strict = false;          // with that
  // A transfer or an insert counts to this number in its last statement, so that it pauses there.
  std::uint64_t rounds = 0;
  Duration db_timeout{};  // Of such a write; zero: none.
  // Its request has an Idempotency-Key, and is sent again until it is answered.
  bool has_key = false;
};

// Whether only plans have this operation, which sim/features/sql/generated_programs.h carries out.
inline bool is_generator_alias(Act act) {
  return act == Act::evolve || act == Act::order;
}

api::Request setup_request();
// The same for Act::transaction and Act::any.
api::Request transactions_request();
api::Request any_setup_request();
// Adds a row of so many bytes. May be repeated.
api::Request ballast_request(std::size_t bytes);
api::Request make_request(const Task& task, std::size_t keys, Duration timeout, bool unified);
// "SELECT ..." of a whole table at level none, for comparing replicas.
api::Request dump_request(const std::string& sql, check::Level level);

// What the answer breaks all by itself (a sum that changed, a SQL error that cannot be); else
// nothing. Adds the operation to the record. `client` is the process number.
struct Observed {
  const Task& task;
  const Exchange& exchange;
  const Answer& answer;
  std::uint64_t client = 0;
  std::int64_t called = 0;
  std::int64_t returned = 0;
  std::string node;  // whose state answered a read at level none
  std::size_t keys = 0;
  bool may_precede_setup = true;  // Some node may not have applied the set-up during the request.
};
std::optional<std::string> add_to_record(const Observed& seen, Record& record);

}  // namespace lockstep::sim
