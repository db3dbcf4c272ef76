#include "sim/clients/workload.h"

#include <fmt/format.h>

#include <utility>

#include "sim/clients/any_request.h"
#include "sim/clients/queued.h"
#include "sim/clients/transactions.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

std::string milliseconds_text(Duration d) {
  return fmt::format("{}ms", d / milliseconds(1));
}

api::Request post(std::string target, std::string body) {
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = std::move(body)};
}

// Some entries are longer than a sector or a block, so that a torn write can hit their middle.
std::string padding(const Task& task) {
  const std::int64_t value = task.value;
  const char letter = static_cast<char>('a' + value % 26);
  if (task.bytes > 0) return std::string(task.bytes, letter);
  if (value % 2 != 0) return {};
  const auto length = static_cast<std::size_t>(value * 769 % (value % 3 == 0 ? 9'000 : 1'500));
  return std::string(length, letter);
}

// An expression with the value 0.
std::string slow_zero(const Task& task) {
  if (task.rounds == 0) return "0";
  return fmt::format(
      "(WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < {0}) "
      "SELECT max(i) - {0} FROM c)",
      task.rounds);
}

std::string body_of(const Task& task, std::size_t keys) {
  switch (task.act) {
    case Act::write:
      return fmt::format(
          R"j([["INSERT INTO kv(k, v, p) VALUES(?, ?, '{}') )j"
          R"j(ON CONFLICT(k) DO UPDATE SET v = excluded.v, p = excluded.p", {}, {}]])j",
          padding(task), task.key, task.value);
    case Act::cas:
      return fmt::format(R"([["UPDATE kv SET v = ? WHERE k = ? AND v = ?", {}, {}, {}]])",
                         task.value, task.key, task.expected);
    case Act::read:
      return fmt::format(R"([["SELECT v FROM kv WHERE k = ?", {}]])", task.key);
    case Act::read_many:
      return fmt::format(R"([["SELECT k, v FROM kv WHERE k <= ? ORDER BY k", {}]])", keys);
    case Act::increment:
      return fmt::format(R"(["UPDATE counter SET n = n + 1 WHERE id = {}"])", task.has_key ? 2 : 1);
    case Act::transfer:
      // Who gives may have too little: then nobody may have got anything.
      return fmt::format(
          R"([["UPDATE bank SET balance = balance + ? WHERE id = ?", {0}, {1}],)"
          R"(["UPDATE bank SET balance = balance - ? - {3} WHERE id = ?", {0}, {2}]])",
          task.value % 10 + 1, task.key, task.key % kAccounts + 1, slow_zero(task));
    case Act::read_bank:
      return R"(["SELECT balance FROM bank"])";
    case Act::insert_random:
      return fmt::format(
          R"j([["INSERT INTO noise(tag, p, s) VALUES(?, ?, abs(random()) % 1000 + {})", {}, "{}"]])j",
          slow_zero(task), task.value, padding(task));
    case Act::evolve:
    case Act::transaction:
    case Act::any:
    case Act::queue:
    case Act::order:
    case Act::interactive_lists:
    case Act::interactive_bank:
    case Act::count_:
      break;
  }
  return {};
}

// "no such table" is what a replica answers that has not applied the set-up yet.
bool is_before_setup(const StatementAnswer& statement) {
  return statement.error.starts_with("no such table");
}

std::optional<std::string> add_read(const Observed& seen, check::Operation operation,
                                    Record& record) {
  const StatementAnswer& statement = seen.answer.results.front();
  if (seen.task.act == Act::read_bank) {
    std::int64_t sum = 0;
    for (const auto& row : statement.rows) sum += to_integer(row.back()).value_or(0);
    const bool empty =
        statement.rows.empty() && seen.task.level <= check::Level::weak && seen.may_precede_setup;
    if (sum == kAccounts * kBalance) return std::nullopt;
    if (empty && excluded("reads before the tables exist")) return std::nullopt;
    return fmt::format("the accounts sum to {} in a read at level {}; expected {}", sum,
                       check::level_name(seen.task.level), kAccounts * kBalance);
  }
  if (seen.task.act == Act::read) {
    operation.kind = check::Kind::read;
    operation.key = std::to_string(seen.task.key);
    if (!statement.rows.empty()) operation.value = statement.rows.front().at(0);
    record.history.operations.push_back(std::move(operation));
    return std::nullopt;
  }
  operation.kind = check::Kind::txn;
  std::map<std::string, check::Value> found;
  for (const auto& row : statement.rows) found[row.at(0).value_or("")] = row.at(1);
  for (std::size_t k = 1; k <= seen.keys; ++k) {
    const std::string key = std::to_string(k);
    const auto it = found.find(key);
    operation.accesses.push_back(
        {.writes = false, .key = key, .value = it == found.end() ? std::nullopt : it->second});
  }
  record.history.operations.push_back(std::move(operation));
  return std::nullopt;
}

void add_write(const Observed& seen, check::Operation operation, Record& record) {
  const check::Outcome outcome = operation.outcome;
  const bool ok = outcome == check::Outcome::ok;
  switch (seen.task.act) {
    case Act::write:
    case Act::cas:
      operation.kind = seen.task.act == Act::cas ? check::Kind::cas : check::Kind::write;
      operation.key = std::to_string(seen.task.key);
      operation.value = std::to_string(seen.task.value);
      if (operation.kind == check::Kind::cas) {
        operation.expected = std::to_string(seen.task.expected);
        operation.matched = ok && seen.answer.results.front().rows_affected == 1;
      }
      record.history.operations.push_back(std::move(operation));
      return;
    case Act::increment: {
      Increments& counted = seen.task.has_key ? record.keyed_increments : record.increments;
      if (ok) ++counted.ok;
      if (outcome == check::Outcome::info) ++counted.unknown;
      return;
    }
    case Act::insert_random:
      record.tags.push_back({seen.task.value, outcome, seen.task.has_key});
      return;
    default:
      return;
  }
}

std::optional<std::string> add_any(const Observed& seen, Record& record) {
  const Task& task = seen.task;
  const AnyRequest asked = any_request(task.seed, seconds(1));
  const Answer& answer = seen.answer;
  auto& count = record.counts[static_cast<std::size_t>(task.act)];
  if (seen.exchange.fate != Fate::answered) {
    ++(seen.exchange.fate == Fate::refused ? count.failed : count.unknown);
    return std::nullopt;
  }
  const unsigned status = seen.exchange.response.status;
  if (status == 503 && excluded("generated requests that get 503")) {
    ++count.failed;
    return std::nullopt;
  }
  const bool is_infinite =
      status == 500 && seen.exchange.response.body.find("unsupported value") != std::string::npos;
  // JSON has no infinite numbers, so such a result gives HTTP 500.
  if (is_infinite && asked.status == 0 && excluded("results that JSON cannot represent")) {
    ++count.failed;
    return std::nullopt;
  }
  if (status != (asked.status == 0 ? 200 : asked.status))
    return fmt::format("expected HTTP {}, got {} for {} {} {}: {}",
                       asked.status == 0 ? 200 : asked.status, status, asked.request.method,
                       asked.request.target, asked.request.body, seen.exchange.response.body);
  ++count.ok;
  const bool is_judged =
      asked.is_judged && answer.raft_index && answer.outcome == check::Outcome::ok;
  if (is_judged)
    record.given.emplace(*answer.raft_index, GivenAnswer{asked, seen.exchange.response.body,
                                                         TimePoint(Duration(seen.called)),
                                                         TimePoint(Duration(seen.returned))});
  return std::nullopt;
}

}  // namespace

std::uint64_t Record::operations() const {
  std::uint64_t sum = 0;
  for (const Count& count : counts) sum += count.ok + count.failed + count.unknown;
  return sum;
}

api::Request setup_request() {
  return post(
      "/db/execute?transaction&timeout=1s",
      R"j(["CREATE TABLE IF NOT EXISTS kv(k INTEGER PRIMARY KEY, v INTEGER, p TEXT)",
"CREATE TABLE IF NOT EXISTS counter(id INTEGER PRIMARY KEY, n INTEGER)",
"CREATE TABLE IF NOT EXISTS bank(id INTEGER PRIMARY KEY, balance INTEGER CHECK(balance >= 70))",
"CREATE TABLE IF NOT EXISTS noise(id INTEGER PRIMARY KEY, tag INTEGER, s INTEGER, p TEXT, )j"
      R"j(r INTEGER DEFAULT (random()), b BLOB DEFAULT (randomblob(8)), t TEXT DEFAULT CURRENT_TIMESTAMP)",
"CREATE TABLE IF NOT EXISTS queued(id INTEGER PRIMARY KEY, tag INTEGER NOT NULL)",
"INSERT OR IGNORE INTO counter(id, n) VALUES(1, 0), (2, 0)",
"INSERT OR IGNORE INTO bank(id, balance) VALUES(1, 100), (2, 100), (3, 100)"])j");
}

api::Request transactions_request() {
  return post("/db/execute?transaction&timeout=1s", transactions_setup());
}

api::Request any_setup_request() {
  return post("/db/execute?transaction&timeout=1s", any_setup());
}

api::Request ballast_request(std::size_t bytes) {
  return post("/db/execute?timeout=1s",
              fmt::format(R"j(["CREATE TABLE IF NOT EXISTS ballast AS SELECT zeroblob({}) AS b"])j",
                          bytes));
}

api::Request make_request(const Task& task, std::size_t keys, Duration timeout, bool unified) {
  if (task.act == Act::transaction) return transaction_request(task, timeout, unified);
  if (task.act == Act::any) return any_request(task.seed, timeout).request;
  if (task.act == Act::queue) return queued_request(task, timeout);
  const std::string wait = milliseconds_text(timeout);
  if (task.by_backup) {
    const char* table = task.act == Act::read_bank ? "bank" : "kv";
    const char* any_state = task.level == check::Level::none ? "&noleader" : "";
    return {
        .method = "GET",
        .target = fmt::format("/db/backup?fmt=sql&tables={}&timeout={}{}", table, wait, any_state),
        .headers = {},
        .body = {}};
  }
  std::string target = unified ? "/db/request" : is_read(task.act) ? "/db/query" : "/db/execute";
  target += "?raft_index&timeout=" + wait;
  if (is_read(task.act)) {
    // Voters take the one for the other.
    const bool is_auto = task.level == check::Level::weak && task.value % 3 == 0;
    target += std::string("&level=") + (is_auto ? "auto" : check::level_name(task.level));
    if (task.freshness > Duration::zero())
      target += "&freshness=" + milliseconds_text(task.freshness);
    if (task.strict) target += "&freshness_strict";
    if (!unified) target += "&linearizable_timeout=" + wait;
    if (task.min_index > 0) target += fmt::format("&min_index={}", task.min_index);
  }
  if (task.act == Act::transfer) target += "&transaction";
  if (task.db_timeout > Duration::zero())
    target += "&db_timeout=" + milliseconds_text(task.db_timeout);
  api::Request request = post(std::move(target), body_of(task, keys));
  if (task.has_key)
    request.headers.emplace_back("idempotency-key", fmt::format("task {}", task.value));
  return request;
}

api::Request dump_request(const std::string& sql, check::Level level) {
  return post(std::string("/db/query?timeout=2s&level=") + check::level_name(level),
              fmt::format(R"(["{}"])", sql));
}

std::optional<std::string> add_to_record(const Observed& seen, Record& record) {
  const Task& task = seen.task;
  if (task.act == Act::any) return add_any(seen, record);
  if (task.act == Act::queue) return add_queued(seen, record);
  const Answer& answer = seen.answer;
  if (task.act == Act::transaction) return add_transaction(seen, record);
  const check::Outcome outcome = answer.outcome;
  const std::size_t expected_results = task.act == Act::transfer ? 2 : 1;
  if (outcome == check::Outcome::ok && answer.results.size() != expected_results) {
    return fmt::format("expected {} results, got {}", expected_results, answer.results.size());
  }
  const bool refused = outcome == check::Outcome::ok && task.act == Act::transfer &&
                       answer.results.back().error.starts_with("CHECK constraint failed");
  if (refused) {
    ++record.counts[static_cast<std::size_t>(task.act)].failed;
    return std::nullopt;
  }
  const bool has_error = outcome == check::Outcome::ok && !answer.results.front().error.empty();
  if (has_error) {
    const bool early = is_read(task.act) && task.level <= check::Level::weak &&
                       is_before_setup(answer.results.front()) && seen.may_precede_setup;
    if (!early || !excluded("reads before the tables exist"))
      return "expected success, got the error: " + answer.results.front().error;
  }
  auto& count = record.counts[static_cast<std::size_t>(task.act)];
  if (outcome == check::Outcome::ok) ++count.ok;
  if (outcome == check::Outcome::fail) ++count.failed;
  if (outcome == check::Outcome::info) ++count.unknown;

  check::Operation operation;
  operation.client = seen.client;
  operation.called = seen.called;
  operation.returned = outcome == check::Outcome::info ? check::kOpen : seen.returned;
  operation.outcome = outcome;
  operation.level = task.level;
  operation.index = answer.raft_index;
  if (!is_read(task.act)) {
    add_write(seen, std::move(operation), record);
    return std::nullopt;
  }
  if (outcome != check::Outcome::ok) return std::nullopt;  // A read that failed says nothing.
  operation.min_index = task.min_index;
  // A SELECT that this replica cannot prepare yet (its table is not there) counts as a write at
  // /db/request and goes through the log, as in rqlite: then it was answered like a strong read.
  if (answer.raft_index) operation.level = check::Level::strong;
  if (operation.level == check::Level::none) {
    operation.node = seen.node;
    operation.start = seen.exchange.start;
  }
  return add_read(seen, std::move(operation), record);
}

}  // namespace lockstep::sim
