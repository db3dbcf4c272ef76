#include "client/paths/cluster_tables.h"

#include <utility>
#include <vector>

#include "base/duration.h"
#include "client/waiter.h"

namespace lockstep::client {
namespace {

// The simulator's reports know these two queries by their start.
constexpr char kAnyTableQuery[] =
    "SELECT 1 FROM main.sqlite_master WHERE name NOT GLOB 'sqlite_*' LIMIT 1";
// A virtual table has no root page, and must be dropped before its shadow tables.
constexpr char kDropStatementsQuery[] =
    "SELECT printf('DROP %s IF EXISTS main.\"%w\"', type, name) FROM main.sqlite_master "
    "WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' ORDER BY rootpage";
constexpr Duration kQuietWait = seconds(2);
constexpr int kDropAttempts = 5;

// Keeps the program's handlers from running, and so from leaving a transaction or a lock behind.
class WithoutWaiter {
 public:
  WithoutWaiter() { Waiter::set_current(nullptr); }
  ~WithoutWaiter() { Waiter::set_current(waiter_); }
  WithoutWaiter(const WithoutWaiter&) = delete;
  WithoutWaiter& operator=(const WithoutWaiter&) = delete;

 private:
  Waiter* const waiter_ = Waiter::current();
};

}  // namespace

ClusterTables::ClusterTables(Cluster& cluster, CallOptions options, std::string ready_id, Warn warn)
    : cluster_(cluster),
      stream_(cluster),
      options_(options),
      ready_id_(std::move(ready_id)),
      warn_(std::move(warn)) {}

std::expected<bool, Outcome> ClusterTables::exist() {
  std::expected<bool, Outcome> found = query();
  if (found && !*found && (ready_id_.empty() || ready_id_ != cluster_.id())) {
    if (Outcome ready = wait_until_ready(); !ready) return std::unexpected(std::move(ready));
    found = query();
  }
  if (found) ready_id_ = cluster_.id();
  return found;
}

std::expected<bool, Outcome> ClusterTables::query() {
  bool has_row = false;
  const Statement statement(kAnyTableQuery);
  const Stream::Receiver receiver = [&](StatementResult&& result) {
    has_row = result.rows.width() > 0;
  };
  // A waiter warns of an unreachable cluster itself.
  Outcome outcome = Waiter::current() != nullptr ? stream_.run(statement, receiver, options_)
                                                 : run_patiently(statement, receiver);
  if (!outcome) return std::unexpected(std::move(outcome));
  return has_row;
}

// No node is ready during a restore. /readyz needs a permission that an application's user often
// lacks, but getting the writer proves the same, at the price of waiting for other transactions.
Outcome ClusterTables::wait_until_ready() {
  if (const Result<std::size_t> node = cluster_.choose(std::nullopt)) {
    const auto answer = cluster_.endpoint(*node).ask_briefly({.target = "/readyz"});
    if (answer && answer->status == 200) return {};
  }
  Outcome locked = run_patiently(Statement("BEGIN IMMEDIATE"));
  const WithoutWaiter undisturbed;
  stream_.rollback();
  // A user who may not write cannot harm the restored tables.
  return locked.code == Code::sqlite_auth ? Outcome{} : locked;
}

Outcome ClusterTables::drop_all() {
  const WithoutWaiter undisturbed;
  stream_.set_later(Statement("PRAGMA foreign_keys=0"));
  for (int attempt = 1;; ++attempt) {
    Outcome outcome = try_to_drop_all();
    stream_.rollback();
    const bool was_lost =
        outcome.kind == Outcome::Kind::no_effect && outcome.code != Code::unavailable;
    if (!was_lost || attempt == kDropAttempts) return outcome;
  }
}

Outcome ClusterTables::try_to_drop_all() {
  if (Outcome begun = run_patiently(Statement("BEGIN IMMEDIATE")); !begun) return begun;
  Spool rows;
  if (Outcome listed = stream_.run(
          Statement(kDropStatementsQuery),
          [&](StatementResult&& result) { rows = std::move(result.rows); }, options_);
      !listed)
    return listed;
  std::vector<Statement> statements;
  for (Row row;;) {
    const Result<bool> has_row = rows.next(row);
    if (!has_row) return {Outcome::Kind::error, Code::sqlite_error, has_row.error().text};
    if (!*has_row) break;
    statements.emplace_back(row.front().bytes);
  }
  for (const char* sql : {"PRAGMA user_version=0", "PRAGMA application_id=0", "COMMIT"})
    statements.emplace_back(sql);
  return stream_.run(statements, {}, options_);
}

Outcome ClusterTables::run_patiently(const Statement& statement, const Stream::Receiver& receiver) {
  CallOptions options = options_;
  if (warn_ && options.timeout > kQuietWait) {
    options.timeout = kQuietWait;
    Outcome outcome = stream_.run(statement, receiver, options);
    if (outcome.kind != Outcome::Kind::no_effect) return outcome;
    options.timeout = options_.timeout - kQuietWait;
    std::exchange(warn_, {})("waiting up to " + to_string(options_.timeout) +
                             " to learn whether the cluster has tables: " + outcome.message);
  }
  return stream_.run(statement, receiver, options);
}

}  // namespace lockstep::client
