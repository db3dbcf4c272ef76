#include "sim/clients/interactive/interactive_transaction.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::sim {
namespace {

using check::Outcome;
using Kind = ScriptStatement::Kind;

constexpr std::size_t kCommitsSentMax = 5;
constexpr Duration kCommitRetryPause = milliseconds(150);
constexpr Duration kDisconnectAfter = milliseconds(1);
// Process numbers for the parts of a transaction that have an outcome of their own.
constexpr std::uint64_t kPartProcess = 1'500'000'000;

constexpr Rule kUnexpected{"unexpected response"};
constexpr Rule kStateRule{"stream state lost or shared"};
constexpr Rule kContinuedRule{"aborted transaction continued"};
constexpr Rule kTotalRule{"bank total changed"};

}  // namespace

InteractiveTransaction::InteractiveTransaction(const Task& task, Options options)
    : task_(task), options_(std::move(options)), script_(script_of(task)) {
  answer_.outcome = Outcome::fail;  // Until COMMIT is sent.
}

bool InteractiveTransaction::request_commits() const {
  return request().statements.back().kind == Kind::commit;
}

std::optional<InteractiveTransaction::Send> InteractiveTransaction::next() {
  if (phase_ == Phase::over || objection_) return std::nullopt;
  if (phase_ == Phase::script) return script_request();
  const std::array<std::string, 1> statement = {phase_ == Phase::probe ? "SELECT 1" : "ROLLBACK"};
  return Send{.request = hrana_request(baton_, statement, phase_ == Phase::rollback),
              .node = task_.machine,
              .timeout = options_.timeout};
}

InteractiveTransaction::Send InteractiveTransaction::script_request() {
  std::vector<std::string> statements;
  for (const ScriptStatement& each : request().statements)
    statements.push_back(each.kind != Kind::write_balance
                             ? each.sql
                             : fmt::format("UPDATE bank SET balance = {} WHERE id = {}",
                                           balances_.at(each.account) + each.number, each.account));
  const bool closes = request_commits() || request().statements.back().kind == Kind::rollback;
  Send send{.request = hrana_request(baton_, statements, closes),
            .node = (task_.machine + request().node_offset + commits_sent_) % options_.nodes,
            .pause = kCommitRetryPause * static_cast<int>(commits_sent_),
            .timeout = options_.timeout};
  if (commits_sent_ == 0) {
    send.pause = request().pause + (request().stalls ? options_.idle_limit * 3 / 2 : Duration());
    if (request().disconnects) send.timeout = kDisconnectAfter;
  }
  if (!request_commits()) return send;
  ++commits_sent_;
  answer_.outcome = Outcome::info;
  if (task_.has_key)
    send.request.headers.emplace_back("idempotency-key", fmt::format("task {}", task_.value));
  return send;
}

void InteractiveTransaction::receive(const Exchange& exchange) {
  const bool commits = phase_ == Phase::script && request_commits();
  const bool is_ignored =
      commits && task_.has_key && script_.ignores_first_commit && commits_sent_ == 1;
  if (exchange.fate != Fate::answered || is_ignored) {
    const bool is_refused = exchange.fate == Fate::refused;
    if (answer_.error.empty()) answer_.error = is_refused ? "connection refused" : "no response";
    if (commits) return on_commit_failed(!is_refused);
    phase_ = Phase::over;
    return;
  }
  judged_.push_back(kUnexpected);
  const Result<HranaReply> reply = read_hrana_reply(exchange.response);
  if (!reply) return object(kUnexpected, reply.error().text);
  if (phase_ == Phase::script) return on_reply(*reply, exchange.response.status != 200);
  if (phase_ == Phase::probe) {
    judged_.push_back(kContinuedRule);
    if (!reply->error)
      object(kContinuedRule, fmt::format("a statement succeeded after the error '{}'; expected "
                                         "every statement to fail until ROLLBACK",
                                         answer_.error));
  }
  baton_ = reply->baton;
  phase_ = phase_ == Phase::probe && !baton_.empty() ? Phase::rollback : Phase::over;
}

bool InteractiveTransaction::is_expected(const HranaError& error) const {
  const std::string& code = error.code;
  if (code == "SQLITE_FULL")
    return options_.was_disk_full() && excluded("writes that fail on a full disk");
  if (code == "SQLITE_CONSTRAINT") return task_.act == Act::interactive_bank;  // An overdraft.
  return (is_rollback_error(code) || is_transient_error(code)) &&
         excluded("failures of interactive transactions");
}

void InteractiveTransaction::on_reply(const HranaReply& reply, bool is_whole_request_error) {
  const std::vector<ScriptStatement>& statements = request().statements;
  const std::size_t succeeded = reply.results.size();
  if (reply.error ? succeeded >= statements.size() : succeeded != statements.size())
    return object(kUnexpected,
                  fmt::format("got {} results for {} statements", succeeded, statements.size()));
  // A retry repeats the reads of its request, so only those of a successful attempt are kept.
  if (!reply.error || !request_commits()) on_results(reply);
  if (!reply.error) {
    baton_ = reply.baton;
    if (request_commits()) {
      answer_.outcome = Outcome::ok;
      answer_.error.clear();
      check_total(reads_.size());
    }
    if (++position_ == script_.requests.size()) phase_ = Phase::over;
    return;
  }

  const HranaError& error = *reply.error;
  const ScriptStatement& failed = statements[succeeded];
  answer_.error = error.message;
  if (!is_expected(error)) {
    const Rule rule = error.message.contains("no transaction is active") ? kContinuedRule
                      : failed.sql.contains("temp.")                     ? kStateRule
                                                                         : kUnexpected;
    const std::string what = is_whole_request_error ? "a request" : "'" + failed.sql + "'";
    return object(rule, fmt::format("{} failed with {}: {}", what, error.code, error.message));
  }
  if (request_commits()) {
    // In reply to a key, this error is final for all attempts.
    if (is_whole_request_error && error.code == "STREAM_EXPIRED") may_have_committed_ = false;
    // If the stream's owner is lost, this code is also given to the statements before COMMIT.
    return on_commit_failed(error.code == "OUTCOME_UNKNOWN");
  }
  baton_ = reply.baton;
  phase_ = baton_.empty()                                ? Phase::over
           : has_begun_ && is_rollback_error(error.code) ? Phase::probe
                                                         : Phase::rollback;
}

void InteractiveTransaction::on_results(const HranaReply& reply) {
  for (std::size_t i = 0; i < reply.results.size(); ++i) {
    const ScriptStatement& statement = request().statements[i];
    const std::vector<std::int64_t>& rows = reply.results[i];
    has_writer_ = has_writer_ || statement.takes_writer;
    has_begun_ = has_begun_ || statement.kind == Kind::begin;
    if (statement.kind == Kind::check_state) {
      judged_.push_back(kStateRule);
      if (rows != std::vector{statement.number})
        object(kStateRule, fmt::format("'{}' returned {}; expected [{}]", statement.sql, rows,
                                       statement.number));
    }
    if (statement.kind == Kind::read_balance) {
      if (rows.size() != 1)
        return object(kUnexpected,
                      fmt::format("'{}' returned {}; expected one row", statement.sql, rows));
      balances_[statement.account] = rows.front();
    }
    if (statement.kind != Kind::read_list && statement.kind != Kind::read_balance) continue;
    reads_.push_back({&statement, rows});
    StatementAnswer& shown = answer_.results.emplace_back();
    for (const std::int64_t cell : rows) shown.rows.push_back({std::to_string(cell)});
    if (!has_writer_) check_total(++snapshot_reads_);
  }
}

// An error describes only its own attempt.
void InteractiveTransaction::on_commit_failed(bool may_have_committed) {
  may_have_committed_ = may_have_committed_ || may_have_committed;
  answer_.outcome = may_have_committed_ ? Outcome::info : Outcome::fail;
  if (!may_have_committed_ || !task_.has_key || commits_sent_ == kCommitsSentMax)
    phase_ = Phase::over;
}

// `reads` is the number of reads that must show one committed state.
void InteractiveTransaction::check_total(std::size_t reads) {
  if (task_.act != Act::interactive_bank || std::cmp_less(reads, kAccounts)) return;
  std::int64_t sum = 0;
  for (const auto& [account, balance] : balances_) sum += balance;
  judged_.push_back(kTotalRule);
  if (sum != kAccounts * kBalance)
    object(kTotalRule, fmt::format("it read the balances {}, which sum to {}; expected {}",
                                   balances_, sum, kAccounts * kBalance));
}

void InteractiveTransaction::object(PlacedRule rule, const std::string& text) {
  if (objection_) return;
  objection_ = {rule, fmt::format("{} op {}: {}", act_name(task_.act), task_.value, text)};
}

void InteractiveTransaction::add_to(Record& record, std::uint64_t process, std::int64_t called,
                                    std::int64_t returned) const {
  const Outcome outcome = answer_.outcome;
  Record::Count& count = record.counts[static_cast<std::size_t>(task_.act)];
  ++(outcome == Outcome::ok ? count.ok : outcome == Outcome::fail ? count.failed : count.unknown);
  if (task_.act != Act::interactive_lists) return;

  check::ListHistory& lists = record.lists;
  const auto name = [&lists](std::int64_t number) {
    return lists.names.of(std::to_string(number));
  };
  std::vector<check::ListStep> steps;
  std::vector<check::ListStep> undone;
  std::vector<check::ListStep> snapshot;
  auto read = reads_.begin();
  for (const ScriptRequest& each : script_.requests) {
    for (const ScriptStatement& statement : each.statements) {
      if (statement.list.empty()) continue;
      check::ListStep step{.appends = statement.kind != Kind::read_list,
                           .key = lists.names.of(statement.list),
                           .known = outcome == Outcome::ok};
      if (step.appends) step.element = name(statement.number);
      if (read != reads_.end() && read->statement == &statement) {
        check::ListStep seen{.key = step.key};
        for (const std::int64_t element : (read++)->rows) seen.seen.push_back(name(element));
        if (step.known) step = seen;
        if (!step.known && snapshot.size() < snapshot_reads_) snapshot.push_back(std::move(seen));
      }
      (statement.kind == Kind::undone_append ? undone : steps).push_back(std::move(step));
    }
  }
  const auto add = [&](std::vector<check::ListStep> part, std::uint64_t by, Outcome ended) {
    if (part.empty()) return;
    lists.transactions.push_back({.process = by,
                                  .steps = std::move(part),
                                  .called = called,
                                  .returned = ended == Outcome::info ? check::kOpen : returned,
                                  .outcome = ended});
  };
  add(std::move(steps), process, outcome);
  add(std::move(undone), kPartProcess + lists.transactions.size(), Outcome::fail);
  add(std::move(snapshot), kPartProcess + lists.transactions.size(), Outcome::ok);
}

}  // namespace lockstep::sim
