#include "sim/features/sql/program_sender.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include <span>
#include "base/text/json_string.h"
#include "sim/clients/answer.h"
#include "sim/clients/hrana/codec.h"
#include "sim/clients/requests.h"
#include "sim/oracles/errors.h"
#include "sim/world/world.h"

namespace lockstep::sim::generated {
namespace {

using hrana::Outcome;
using hrana::Role;
using Claim = Unit::Claim;
using Kind = hrana::Operation::Kind;

// Whether plain SQLite can have this outcome too.
bool is_from_sqlite(const Outcome& outcome) {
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

void acknowledge(Unit& unit, const Connection::Delivery& delivery) {
  unit.claim = Claim::committed;
  unit.newest = delivery.newest;
}

void record_autocommit(Unit& unit, const Outcome& outcome, const Connection::Delivery& delivery) {
  if (!is_from_sqlite(outcome)) {
    unit.claim = claim_of(outcome, delivery);
    return;
  }
  UnitStep& step = unit.steps.front();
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

}  // namespace

ProgramSender::ProgramSender(World& world, RandomSql& sql, Units& units, Rng rng)
    : world_(world),
      sql_(sql),
      units_(units),
      rng_(rng),
      connection_(world, rng.derive("connection")),
      foreign_keys_(world.swarm().node.database.foreign_keys) {}

void ProgramSender::replace_schema() {
  is_idle_ = false;
  post("/db/execute", sql_.schema(), Shape::list);
}

void ProgramSender::run_programs(std::uint64_t count, TimePoint until) {
  programs_left_ = count;
  until_ = until;
  next_program();
}

void ProgramSender::read_all_rows() {
  is_idle_ = false;
  run_autocommit({{.sql = RandomSql::dump()}}, Kind::execute);
}

void ProgramSender::next_program() {
  baton_.clear();
  has_session_reads_ = false;
  foreign_keys_ = world_.swarm().node.database.foreign_keys;
  is_idle_ = programs_left_ == 0 || world_.now() >= until_;
  if (is_idle_) return;
  --programs_left_;
  const std::uint64_t way = rng_.below(10);
  if (way < 2) {
    std::vector<std::string> statements(rng_.between(1, 3));
    std::ranges::generate(statements, [this] { return sql_.statement(); });
    const Shape shape = one_of(rng_, {Shape::list, Shape::script, Shape::transaction});
    return post(shape == Shape::script || rng_.chance(1, 2) ? "/db/execute" : "/db/request",
                std::move(statements), shape);
  }
  has_session_reads_ = rng_.chance(1, 2);
  if (way == 3 && rng_.chance(1, 2)) return begin_read_only_transaction();
  if (way < 4) return run_autocommit({{.sql = sql_.query()}}, Kind::execute);
  if (way < 7) return open_stream([this] { begin_transaction(); });
  open_stream([this] {
    const Kind kind = one_of(rng_, {Kind::execute, Kind::execute, Kind::batch, Kind::sequence});
    std::vector<hrana::Statement> statements(kind == Kind::execute ? 1 : rng_.between(2, 3));
    std::ranges::generate(statements, [this] { return draw_statement(); });
    run_autocommit(std::move(statements), kind);
  });
}

Unit& ProgramSender::new_unit() {
  return units_.emplace_back(Unit{.number = units_.size(),
                                  .foreign_keys = foreign_keys_,
                                  .has_session_reads = has_session_reads_,
                                  .began = connection_.committed()});
}

hrana::Statement ProgramSender::draw_statement() {
  if (rng_.chance(1, 4)) return {.sql = sql_.query()};
  return {.role = Role::write, .sql = rng_.chance(1, 15) ? sql_.schema_change() : sql_.statement()};
}

std::string ProgramSender::draw_key(const Unit& unit) {
  if (world_.swarm().expires_keys && excluded("short key retention with retries")) return "";
  return rng_.chance(1, 2) ? fmt::format("generated {}", unit.number) : "";
}

// --- Requests to /db/

void ProgramSender::post(const std::string& path, std::vector<std::string> statements,
                         Shape shape) {
  Unit& unit = new_unit();
  unit.stops_at_error = shape != Shape::list;
  statements.front() += unit.tag();
  const auto add = [&unit](const std::string& sql) { unit.steps.push_back({{Role::write, sql}}); };
  if (shape == Shape::transaction) add("BEGIN");
  std::ranges::for_each(statements, add);
  if (shape == Shape::transaction) add("COMMIT");
  if (shape == Shape::script) statements = {fmt::to_string(fmt::join(statements, ";\n"))};
  for (std::string& each : statements) each = json_string(each);
  api::Request request = http_request(
      "POST", path + (shape == Shape::transaction ? "?transaction&timeout=10s" : "?timeout=10s"),
      fmt::format("[{}]", fmt::join(statements, ",")));
  if (const std::string key = draw_key(unit); !key.empty())
    request.headers.emplace_back("idempotency-key", key);
  connection_.send(std::move(request), false, [this, &unit](const Delivery& delivery) {
    const Answer answer = read_answer(delivery.exchange);
    if (answer.outcome == check::Outcome::fail && !delivery.is_repeated)
      unit.claim = Claim::no_effect;
    if (answer.outcome == check::Outcome::ok) {
      acknowledge(unit, delivery);
      std::vector<std::string>& errors = unit.errors.emplace();
      for (const StatementAnswer& each : answer.results)
        if (!each.error.empty()) errors.push_back(each.error);
    }
    next_program();
  });
}

// --- Streams

void ProgramSender::call(hrana::Call call, Then then) {
  call.baton = std::exchange(baton_, "");
  api::Request request = hrana::encode_call(call);
  connection_.send(
      std::move(request), has_session_reads_,
      [this, call = std::move(call), then = std::move(then)](const Delivery& delivery) {
        if (delivery.exchange.fate != Fate::answered) return then(delivery, std::nullopt);
        Result<hrana::Reply> reply = hrana::decode_reply(call, delivery.exchange.response);
        if (!reply)
          return world_.violations().report(world_.now(), "Hrana protocol violated",
                                            reply.error().text);
        baton_ = reply->baton;
        then(delivery, std::move(*reply));
      });
}

// A client cannot know when stream_foreign_keys is turned on, so it then always sets its own value.
void ProgramSender::open_stream(const std::function<void()>& then) {
  if (!world_.swarm().stream_foreign_keys && rng_.chance(3, 4)) return then();
  foreign_keys_ = rng_.chance(2, 3);
  hrana::Operation pragma;
  add_step(pragma, {Role::setting, fmt::format("PRAGMA foreign_keys = {}", foreign_keys_)}, false);
  call({.operations = {pragma}}, [this, then](const Delivery&, const auto& reply) {
    if (reply && !baton_.empty() && reply->first_error() == nullptr) return then();
    close_stream();
  });
}

void ProgramSender::close_stream() {
  if (baton_.empty()) return next_program();
  call({.operations = {{.kind = Kind::close}}},
       [this](const Delivery&, const auto&) { next_program(); });
}

void ProgramSender::run_autocommit(std::vector<hrana::Statement> statements, Kind kind) {
  const std::size_t first = units_.size();
  const bool is_chained = kind == Kind::batch && rng_.chance(1, 2);
  hrana::Operation operation{.kind = kind};
  for (hrana::Statement& statement : statements) {
    Unit& unit = new_unit();
    unit.follows = unit.number > first;
    if (statement.role == Role::write) statement.sql += unit.tag();
    unit.steps.push_back({statement});
    operation.sql += statement.sql + ";\n";
    add_step(operation, statement, is_chained);
  }
  auto record = [this, first, kind, count = statements.size()](
                    const Delivery& delivery, const std::optional<hrana::Reply>& reply) {
    for (std::size_t i = 0; reply && i < count; ++i) {
      Unit& unit = units_[first + i];
      if (reply->status != 200)
        unit.claim = claim_of(reply->error, delivery);
      else if (kind != Kind::sequence)
        record_autocommit(unit, reply->results.front().at(i), delivery);
      else if (reply->first_error() == nullptr && unit.steps.front().statement.role == Role::write)
        acknowledge(unit, delivery);
    }
    next_program();
  };
  call({.operations = {operation, {.kind = Kind::close}}, .key = draw_key(units_[first])}, record);
}

void ProgramSender::begin_transaction() {
  Unit& unit = new_unit();
  unsent_ = {one_of<hrana::Statement>(rng_, {{Role::begin, "BEGIN"},
                                             {Role::begin, "BEGIN"},
                                             {Role::begin, "BEGIN DEFERRED"},
                                             {Role::begin_immediate, "BEGIN IMMEDIATE"},
                                             {Role::begin_immediate, "BEGIN EXCLUSIVE"}})};
  for (std::uint64_t left = rng_.below(3); left > 0; --left)
    unsent_.push_back({.sql = sql_.query()});
  if (rng_.chance(1, 8)) unsent_.push_back({Role::setting, "PRAGMA defer_foreign_keys = ON"});
  add_block(unit, 0);
  unsent_.push_back(rng_.chance(1, 8) ? hrana::Statement{Role::rollback, "ROLLBACK"}
                                      : hrana::Statement{Role::commit, "COMMIT" + unit.tag()});
  continue_transaction(unit);
}

// Savepoints nest, and share two names.
void ProgramSender::add_block(const Unit& unit, unsigned depth) {
  for (std::uint64_t left = rng_.between(1, depth == 0 ? 4 : 2); left > 0; --left) {
    if (depth < 2 && rng_.chance(1, 5)) {
      const std::string name = rng_.chance(1, 2) ? "s" : "t";
      unsent_.push_back({Role::savepoint, "SAVEPOINT " + name});
      add_block(unit, depth + 1);
      if (rng_.chance(1, 2)) unsent_.push_back({Role::rollback_to, "ROLLBACK TO " + name});
      if (rng_.chance(1, 2)) unsent_.push_back({Role::release, "RELEASE " + name});
      continue;
    }
    hrana::Statement& statement = unsent_.emplace_back(draw_statement());
    if (statement.role == Role::write) statement.sql += unit.tag();
    if (rng_.chance(1, 8)) unsent_.push_back({.sql = "SELECT last_insert_rowid()"});
  }
}

void ProgramSender::begin_read_only_transaction() {
  unsent_ = {{Role::begin_read_only, "BEGIN TRANSACTION READONLY"}};
  for (std::uint64_t left = rng_.between(2, 8); left > 0; --left)
    unsent_.push_back({.sql = rng_.chance(1, 2) ? RandomSql::dump() : sql_.query()});
  unsent_.push_back({Role::rollback, "ROLLBACK"});
  continue_transaction(new_unit());
}

// The client goes on after a statement has failed, and so commits whatever that has left.
void ProgramSender::continue_transaction(Unit& unit) {
  const std::size_t first = unit.steps.size();
  const std::size_t count = std::min<std::size_t>(unsent_.size(), rng_.between(1, 4));
  hrana::Operation batch{.kind = Kind::batch};
  for (std::size_t i = 0; i < count; ++i) {
    unit.steps.push_back({unsent_[i]});
    add_step(batch, unsent_[i], true);
  }
  const bool commits = unit.steps.back().statement.role == Role::commit;
  unit.claim = commits ? Claim::unknown : Claim::no_effect;
  auto record = [this, &unit, first, commits](const Delivery& delivery,
                                              const std::optional<hrana::Reply>& reply) {
    // The statement after BEGIN takes the snapshot.
    if (first <= 1) unit.oldest = delivery.oldest;
    if (!reply) return next_program();
    if (reply->status != 200) {
      if (commits) unit.claim = claim_of(reply->error, delivery);
      return next_program();
    }
    const Outcome& state = reply->results.back().front();
    const bool may_go_on = record_steps(unit, first, delivery, reply->results.front());
    if (may_go_on && !unsent_.empty() && !baton_.empty() && state.is_ok() && !state.is_autocommit)
      return continue_transaction(unit);
    close_stream();
  };
  call({.operations = {batch, {.kind = Kind::get_autocommit}},
        .key = commits && count == 1 ? draw_key(unit) : ""},
       record);
}

// Returns false if the server has failed a step.
bool ProgramSender::record_steps(Unit& unit, std::size_t first, const Delivery& delivery,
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
    world_.violations().report(
        world_.now(), "session read misses what its client saw",
        fmt::format(
            "generated unit {} got a position, although it neither read linearizably nor committed",
            unit.number));
  if (unit.steps.back().statement.role == Role::commit &&
      std::ranges::any_of(unit.steps, has_written))
    acknowledge(unit, delivery);
  return true;
}

}  // namespace lockstep::sim::generated
