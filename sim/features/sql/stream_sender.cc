#include "sim/features/sql/stream_sender.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "sim/features/sql/stream_routes.h"
#include "sim/features/sql/transaction_sql.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"
#include "wire/cluster_version.h"

namespace lockstep::sim::generated {
namespace {

using hrana::Outcome;
using hrana::Role;
using Claim = Unit::Claim;
using Kind = hrana::Operation::Kind;

// Whether plain SQLite can have this outcome too.
bool is_from_sqlite(const Outcome& outcome) {
  if (is_late_memory_refusal(outcome.code, outcome.message) &&
      excluded("reads that hit a resource limit"))
    return false;
  return outcome.is_ok() || (outcome.has_failed() && find_hrana_error(outcome.code) == nullptr);
}

// For a request that has failed as a whole, or a statement that the server has failed or skipped.
Claim claim_of(const Outcome& failure, const Connection::Delivery& delivery) {
  const HranaErrorRow* const row = find_hrana_error(failure.code);
  const bool is_certain =
      !delivery.is_repeated && (row == nullptr || row->effect == ErrorEffect::none);
  return is_certain ? Claim::no_effect : Claim::unknown;
}

bool has_written(const UnitStep& step) {
  return step.statement.role == Role::write && step.seen && step.seen->is_ok();
}

void record_autocommit(Unit& unit, const Outcome& outcome, const Connection::Delivery& delivery) {
  if (!is_from_sqlite(outcome)) {
    unit.claim = claim_of(outcome, delivery);
    return;
  }
  UnitStep& step = unit.steps.front();
  // Such a failure may leave no key, so another attempt can still succeed.
  if (delivery.is_repeated && step.statement.role == Role::write && outcome.has_failed() &&
      outcome.code != "SQLITE_CONSTRAINT")
    return;
  step.seen = outcome;
  step.newest = delivery.newest;
  unit.oldest = delivery.oldest;
  // OR FAIL and RAISE(FAIL) keep rows, so a constraint error needs its commit too.
  if (step.statement.role == Role::write &&
      (outcome.is_ok() || outcome.code == "SQLITE_CONSTRAINT"))
    acknowledge(unit, delivery);
}

// With `is_chained`, the step runs only if the one before it has succeeded.
void add_step(hrana::Operation& operation, hrana::Statement statement, bool is_chained) {
  hrana::Step step{.statement = std::move(statement)};
  if (is_chained && !operation.steps.empty())
    step.condition = hrana::Condition{.step = operation.steps.size() - 1};
  operation.steps.push_back(std::move(step));
}

// A stream from a pool has already run a transaction, which must not affect the next program.
void add_earlier_transaction(hrana::Operation& batch, Rng& rng) {
  const bool is_read_only = rng.chance(1, 2);
  if (is_read_only)
    add_step(batch, {Role::begin_read_only, "BEGIN TRANSACTION READONLY"}, true);
  else
    add_step(batch, {Role::begin, "BEGIN"}, true);
  add_step(batch, {.sql = "SELECT count(*) FROM gen_0"}, true);
  if (!is_read_only && rng.chance(1, 2))
    add_step(batch, {Role::setting, "PRAGMA defer_foreign_keys = ON"}, true);
  if (rng.chance(1, 3)) add_step(batch, {Role::savepoint, "SAVEPOINT s"}, true);
  add_step(batch,
           one_of<hrana::Statement>(rng, {{Role::commit, "COMMIT"}, {Role::rollback, "ROLLBACK"}}),
           true);
}

// A condition on the steps before `step`, of which there is at least one.
hrana::Condition draw_condition(Rng& rng, std::size_t step, unsigned depth) {
  using Type = hrana::Condition::Kind;
  if (depth == 2 || rng.chance(2, 3))
    return {.kind = one_of(rng, {Type::ok, Type::ok, Type::error, Type::is_autocommit}),
            .step = rng.below(step)};
  hrana::Condition condition{.kind = one_of(rng, {Type::negation, Type::all, Type::any})};
  for (auto left = condition.kind == Type::negation ? 1 : rng.below(3); left > 0; --left)
    condition.operands.push_back(draw_condition(rng, step, depth + 1));
  return condition;
}

// The first step of a batch in autocommit mode that has run or was skipped against its condition.
std::optional<std::size_t> step_against_condition(const hrana::Operation& batch,
                                                  const std::vector<Outcome>& outcomes) {
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    if (outcomes[i].has_failed() && !is_from_sqlite(outcomes[i])) break;
    const auto& condition = batch.steps[i].condition;
    if ((!condition || condition->holds(outcomes, true)) != is_from_sqlite(outcomes[i])) return i;
  }
  return std::nullopt;
}

}  // namespace

void StreamSender::run_statement(hrana::Statement statement) {
  open([this, statement = std::move(statement)] { send_autocommit({statement}, Kind::execute); });
}

void StreamSender::describe(hrana::Statement statement) {
  statement.role = Role::read;
  // A stream with TEMP objects describes on the writer.
  open([this, statement = std::move(statement)] { send_autocommit({statement}, Kind::describe); },
       rng_.chance(1, 4));
}

void StreamSender::run_statements() {
  open([this] {
    const Kind kind = one_of(rng_, {Kind::execute, Kind::batch, Kind::batch, Kind::sequence});
    StatementList statements = std::exchange(queries_, {});
    for (const std::size_t count = rng_.between(2, 3); statements.size() < count;) {
      hrana::Statement statement = client_.sql.statement();
      if (kind != Kind::sequence || statement.arguments.empty())
        statements.push_back(std::move(statement));
    }
    send_autocommit(std::move(statements), kind);
  });
}

Unit& StreamSender::new_unit() {
  Unit& unit = client_.new_unit();
  unit.setup = setup_;
  unit.has_session_reads = has_session_reads_;
  unit.commits_alone = options_.own_commit;
  return unit;
}

// The oracle of key expiry must count every stored key, and is not told those of streams.
std::string StreamSender::draw_key(const Unit& unit) {
  if (client_.world.swarm().expires_keys && excluded("short key retention with retries")) return "";
  return client_.draw_key(unit);
}

void StreamSender::call(hrana::Call call, Then then) {
  call.baton = std::exchange(baton_, "");
  call.options = options_;
  RoutedCall routed(call, rng_);
  api::Request request = routed.encode();
  client_.connection.send(
      std::move(request), has_session_reads_,
      [this, sent = std::move(call), routed = std::move(routed),
       then = std::move(then)](const Delivery& delivery) {
        if (delivery.exchange.fate != Fate::answered) return then(delivery, std::nullopt);
        Result<hrana::Reply> reply = routed.decode(delivery.exchange.response);
        if (!reply) return client_.report("Hrana protocol violated", reply.error().text);
        if (reply->error.code == "INVALID_REQUEST" || reply->error.code == "IDEMPOTENCY_KEY_REUSED")
          return client_.report("unexpected response",
                                "a valid request got " + reply->error.text());
        if (const std::string skipped = hrana::wrongly_skipped_step(sent, *reply); !skipped.empty())
          return client_.report("transaction outcome contradicts response", skipped);
        baton_ = reply->baton;
        attach_counters(sent, *reply);
        then(delivery, std::move(*reply));
      },
      options_);
}

// The counters of get_autocommit go to the statement that has run last before it.
void StreamSender::attach_counters(const hrana::Call& call, hrana::Reply& reply) const {
  for (std::size_t i = 0; i < reply.results.size(); ++i) {
    if (call.operations[i].kind != Kind::get_autocommit) continue;
    std::vector<std::string>& counters = reply.results[i].front().counters;
    if (!client_.sql.has_exact_change_counts() && !counters.empty()) counters.resize(1);
    if (i == 0) continue;
    auto steps = std::views::reverse(reply.results[i - 1]);
    const auto last = std::ranges::find_if(
        steps, [](const Outcome& each) { return each.status != Outcome::Status::skipped; });
    if (last != steps.end()) last->counters = counters;
  }
}

void StreamSender::open(const std::function<void()>& then, bool needs_temp) {
  baton_.clear();
  setup_.clear();
  queries_.clear();
  has_session_reads_ = rng_.chance(1, 2);
  options_ = hrana::Options::draw(rng_);
  // A client cannot know when stream_foreign_keys is turned on, so it then sets its own value.
  if (client_.world.swarm().stream_foreign_keys || rng_.chance(1, 8))
    setup_.push_back({Role::setting, fmt::format("PRAGMA foreign_keys = {}", rng_.chance(2, 3))});
  if (client_.sql.has_quoted_strings())
    for (std::uint64_t left = rng_.below(4); left > 0; --left)
      setup_.push_back(client_.sql.quoting_setting());
  if (!needs_temp && rng_.chance(1, 8)) {
    const StatementList setting = client_.sql.setting();
    setup_.push_back(setting.front());
    queries_.push_back(setting.back());
  } else if (needs_temp || rng_.chance(1, 20)) {
    setup_.push_back(client_.sql.temporary_objects().front());
    queries_.push_back({.sql = "SELECT * FROM gen_temp"});
  }
  hrana::Operation batch{.kind = Kind::batch};
  for (const hrana::Statement& each : setup_) add_step(batch, each, false);
  if (rng_.chance(1, 6)) add_earlier_transaction(batch, rng_);
  if (batch.steps.empty()) return then();
  hrana::Call request{.operations = {std::move(batch)}};
  // Stored SQL makes the node keep the stream, instead of rebuilding it from its baton.
  if (rng_.chance(1, 3))
    request.operations.push_back({.kind = Kind::store_sql, .sql_id = 1'000, .sql = "SELECT 1"});
  call(std::move(request), [this, then](const Delivery&, const auto& reply) {
    if (!reply || baton_.empty() || reply->first_error() != nullptr) return close();
    note_quoting(reply->results.front());
    then();
  });
}

// A setting for quoting holds if it has returned a row. This removes the others from the setup.
void StreamSender::note_quoting(const std::vector<Outcome>& outcomes) {
  const Upgrades& upgrades = client_.world.upgrades();
  for (std::size_t i = setup_.size(); i-- > 0;) {
    if (!setup_[i].sql.contains("lockstep_dqs_")) continue;
    const bool holds = !outcomes[i].rows.empty();
    if (holds && upgrades.logged_version() < wire::kQuotingVersion)
      client_.report("format newer than the cluster version",
                     fmt::format("{} took effect at cluster version {}", setup_[i].sql,
                                 upgrades.logged_version()));
    if (!holds && upgrades.starts_at(wire::kQuotingVersion))
      client_.report("transaction differs from plain SQLite", setup_[i].sql + " returned no row");
    if (!holds) setup_.erase(setup_.begin() + static_cast<std::ptrdiff_t>(i));
  }
}

void StreamSender::close() {
  if (baton_.empty()) return client_.on_done();
  call({.operations = {{.kind = Kind::close}}},
       [this](const Delivery&, const auto&) { client_.on_done(); });
}

// The baton after a unit must carry the counters that the unit has left, also if it comes with a
// stored response.
void StreamSender::close_after(Unit& unit) {
  if (baton_.empty() || !options_.c_api || unit.claim != Claim::committed) return close();
  call({.operations = {{.kind = Kind::get_autocommit}, {.kind = Kind::close}}},
       [this, &unit](const Delivery&, const std::optional<hrana::Reply>& reply) {
         std::optional<Outcome>& seen = unit.steps.back().seen;
         if (reply && reply->status == 200 && seen && seen->counters.empty())
           seen->counters = reply->results.front().front().counters;
         client_.on_done();
       });
}

void StreamSender::send_autocommit(StatementList statements, Kind kind) {
  const std::size_t first = client_.units.size();
  hrana::Call request;
  for (hrana::Statement& statement : statements) {
    Unit& unit = new_unit();
    unit.follows = unit.number > first;
    unit.needs_previous = unit.follows && kind == Kind::sequence;
    if (statement.role == Role::write) statement.sql += unit.tag();
    hrana::Step step{.statement = statement, .wants_rows = !rng_.chance(1, 10)};
    if (kind == Kind::batch && unit.follows && rng_.chance(2, 3))
      step.condition = draw_condition(rng_, unit.number - first, 0);
    unit.steps.push_back({.statement = statement,
                          .wants_rows = step.wants_rows,
                          .is_described = kind == Kind::describe});
    if (!unit.follows || kind == Kind::execute) request.operations.push_back({.kind = kind});
    request.operations.back().sql += statement.sql + ";\n";
    request.operations.back().steps.push_back(std::move(step));
  }
  if (kind != Kind::sequence && (options_.writer || options_.c_api) && rng_.chance(1, 3))
    request.operations.push_back({.kind = Kind::get_autocommit});
  // A batch that leaves its stream open can be a cursor.
  const bool may_stay_open = kind == Kind::batch || options_.resume || options_.c_api;
  if (!may_stay_open || rng_.chance(1, 2)) request.operations.push_back({.kind = Kind::close});
  request.key = draw_key(client_.units[first]);
  if (!request.key.empty() && client_.world.upgrades().logged_version() < wire::kLatencyVersion)
    for (std::size_t i = 0; i < statements.size(); ++i)
      client_.units[first + i].commits_in_further_step = true;
  call(request, [this, first, operation = request.operations.front(), count = statements.size()](
                    const Delivery& delivery, const std::optional<hrana::Reply>& reply) {
    for (std::size_t i = 0; reply && i < count; ++i)
      record_statement(client_.units[first + i], i, operation, delivery, *reply);
    count == 1 ? close_after(client_.units[first]) : close();
  });
}

void StreamSender::record_statement(Unit& unit, std::size_t position, const hrana::Operation& first,
                                    const Delivery& delivery, const hrana::Reply& reply) {
  if (reply.status != 200) {
    unit.claim = claim_of(reply.error, delivery);
  } else if (first.kind == Kind::sequence) {
    unit.has_succeeded = reply.first_error() == nullptr;
    if (unit.has_succeeded && unit.steps.front().statement.role == Role::write)
      acknowledge(unit, delivery);
  } else if (first.kind == Kind::batch) {
    const Outcome& outcome = reply.results.front().at(position);
    if (step_against_condition(first, reply.results.front()) == position)
      client_.report("Hrana protocol violated",
                     fmt::format("step {} of a batch contradicts its condition: {} gave {}",
                                 position, unit.steps.front().statement.text(), outcome.text()));
    record_autocommit(unit, outcome, delivery);
  } else {
    record_autocommit(unit, reply.results.at(position).front(), delivery);
  }
}

void StreamSender::run_transaction() {
  open([this] {
    Unit& unit = new_unit();
    unit.commits_alone = true;
    const bool sets_quoting = client_.sql.has_quoted_strings() &&
                              client_.world.upgrades().starts_at(wire::kQuotingVersion);
    const StatementList statements = draw_transaction(client_.sql, rng_, sets_quoting, queries_);
    unsent_.assign(statements.begin(), statements.end());
    for (hrana::Statement& each : unsent_)
      if (each.role == Role::write || each.role == Role::commit) each.sql += unit.tag();
    if (unsent_.back().role == Role::commit && rng_.chance(1, 4))
      return send_whole_transaction(unit);
    continue_transaction(unit);
  });
}

void StreamSender::run_read_only_transaction() {
  open([this] {
    unsent_ = {{Role::begin_read_only, "BEGIN TRANSACTION READONLY"}};
    for (std::uint64_t left = rng_.between(2, 8); left > 0; --left)
      unsent_.push_back(rng_.chance(1, 2) ? hrana::Statement{.sql = RandomSql::dump()}
                                          : client_.sql.query());
    unsent_.push_back({Role::rollback, "ROLLBACK"});
    continue_transaction(new_unit());
  });
}

// Adds the next `count` statements to the unit, and returns them as a batch that ends at an error.
hrana::Operation StreamSender::next_batch(Unit& unit, std::size_t count) {
  hrana::Operation batch{.kind = Kind::batch};
  for (std::size_t i = 0; i < count; ++i) {
    unit.steps.push_back({unsent_[i]});
    add_step(batch, unsent_[i], true);
  }
  return batch;
}

void StreamSender::send_whole_transaction(Unit& unit) {
  auto record = [this, &unit](const Delivery& delivery, const std::optional<hrana::Reply>& reply) {
    unit.oldest = delivery.oldest;
    if (reply && reply->status != 200) unit.claim = claim_of(reply->error, delivery);
    // A transaction that fails leaves no key, so another attempt can still commit.
    if (reply && reply->status == 200 && (!delivery.is_repeated || reply->first_error() == nullptr))
      record_steps(unit, 0, delivery, reply->results.front());
    close();
  };
  call({.operations = {next_batch(unit, unsent_.size()), {.kind = Kind::close}},
        .key = draw_key(unit)},
       record);
}

// The client goes on after a statement has failed, and so commits whatever that has left.
void StreamSender::continue_transaction(Unit& unit) {
  const std::size_t first = unit.steps.size();
  const std::size_t count = std::min<std::size_t>(unsent_.size(), rng_.between(1, 4));
  hrana::Call request{.operations = {next_batch(unit, count)}};
  if (count == 1 && rng_.chance(1, 2)) request.operations.front().kind = Kind::execute;
  if (!rng_.chance(1, 5)) request.operations.push_back({.kind = Kind::get_autocommit});
  const bool commits = unit.steps.back().statement.role == Role::commit;
  if (commits && count == 1) request.key = draw_key(unit);
  unit.claim = commits ? Claim::unknown : Claim::no_effect;
  auto record = [this, &unit, first, commits](const Delivery& delivery,
                                              const std::optional<hrana::Reply>& reply) {
    // The statement after BEGIN takes the snapshot.
    if (first <= 1) unit.oldest = delivery.oldest;
    if (!reply) return close();
    if (reply->status != 200) {
      if (commits) unit.claim = claim_of(reply->error, delivery);
      return close();
    }
    // This is the result of get_autocommit, or else of the last step.
    const Outcome& state = reply->results.back().back();
    const bool may_go_on = record_steps(unit, first, delivery, reply->results.front());
    if (may_go_on && !unsent_.empty() && !baton_.empty() && state.is_ok() && !state.is_autocommit)
      return continue_transaction(unit);
    close_after(unit);
  };
  call(std::move(request), record);
}

// Returns false if the server has failed a step.
bool StreamSender::record_steps(Unit& unit, std::size_t first, const Delivery& delivery,
                                const std::vector<Outcome>& outcomes) {
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const Outcome& outcome = outcomes[i];
    if (!outcome.is_ok() && unit.claim == Claim::unknown) unit.claim = claim_of(outcome, delivery);
    if (!is_from_sqlite(outcome)) return false;
    UnitStep& step = unit.steps[first + i];
    step.seen = outcome;
    step.newest = delivery.newest;
    unsent_.pop_front();
    if (outcome.has_failed()) {
      unit.steps.resize(first + i + 1);
      return true;
    }
  }
  // The steps after a write run on the writer, which may belong to a deposed leader.
  if (delivery.claims_linearizable_read && !unsent_.empty() &&
      std::ranges::any_of(std::span(unit.steps).first(first), has_written))
    client_.world.violations().report(
        client_.world.now(), "session read misses what its client saw",
        fmt::format(
            "generated unit {} got a position, although it neither read linearizably nor committed",
            unit.number));
  if (unit.steps.back().statement.role == Role::commit &&
      std::ranges::any_of(unit.steps, has_written))
    acknowledge(unit, delivery);
  return true;
}

}  // namespace lockstep::sim::generated
