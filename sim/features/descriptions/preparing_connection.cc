#include "sim/features/descriptions/preparing_connection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "sim/features/client/conversions.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::descriptions {
namespace {

constexpr Duration kNodeTimeout = seconds(1);
// It outlasts the drill's faults, so that the outcome of a migration is known.
constexpr Duration kCallTimeout = seconds(60);

// None changes a row, so each result depends only on the schema.
constexpr auto kTexts = std::to_array<Text>({
    {"SELECT * FROM hr_shape", Text::Kind::query, true},
    {"SELECT a FROM hr_shape"},
    {"SELECT count(*), max(b), ?1 FROM hr_shape"},
    {"SELECT a FROM hr_view"},
    {"UPDATE hr_shape SET c = c RETURNING *", Text::Kind::change, true},
    {"INSERT INTO hr_child SELECT 1 WHERE 0", Text::Kind::change},
    {"PRAGMA table_info(hr_shape)", Text::Kind::pragma},
    {"PRAGMA busy_timeout = 100", Text::Kind::pragma_without_effect},
});
// The first decides whether the INSERT compiles, and the second changes the names of columns.
constexpr std::array kSettingNames = {"foreign_keys", "full_column_names"};

hrana::Statement statement_of(const Text& text) {
  hrana::Statement statement{.sql = text.sql};
  if (statement.sql.contains('?')) statement.arguments.emplace_back().value = std::int64_t{7};
  return statement;
}

bool is_sql_error(const client::Outcome& outcome) {
  return outcome.is_from_sqlite && outcome.code.text() == "SQLITE_ERROR" &&
         !outcome.has_lost_objects;
}

}  // namespace

PreparingProcess::PreparingProcess(World& world, const Rng& rng, TimePoint until)
    : network(world, rng.derive("network"), kNodeTimeout / 4, kNodeTimeout / 4, until),
      platform(world, network, rng.derive("platform")),
      cluster({.hosts = network.draw_addresses(), .node_timeout = kNodeTimeout}, platform),
      has_small_cache(rng.derive("cache").chance(1, 4)),
      cache(platform, has_small_cache ? 6'000 : std::size_t{4} << 20U) {}

PreparingConnection::PreparingConnection(World& world, PreparingProcess& process,
                                         SchemaHistory& history, Rng rng,
                                         std::function<void()> may_cut_leader_off)
    : world_(world),
      process_(process),
      history_(history),
      rng_(rng),
      may_cut_leader_off_(std::move(may_cut_leader_off)),
      watch_(world),
      thread_(world.queue()) {
  process.platform.add_thread(thread_, watch_);
}

void PreparingConnection::start(std::uint64_t calls_per_migration, TimePoint until) {
  thread_.start([this, calls_per_migration, until] {
    reconnect();
    while (world_.now() < until) {
      thread_.sleep(draw_between(rng_, {}, milliseconds(one_of(rng_, {2, 20, 20, 200}))));
      // A fiber must not wait inside a handler, because the runtime's list of them is the thread's.
      bool is_broken = false;
      try {
        act(calls_per_migration);
      } catch (const Broken&) {
        is_broken = true;
      }
      if (is_broken) reconnect();
    }
    stream_->close();
  });
}

void PreparingConnection::act(std::uint64_t calls_per_migration) {
  if (!facts_.has_temp_table && rng_.chance(1, calls_per_migration)) return migrate();
  const std::uint64_t percent = rng_.below(100);
  if (percent < 2) return reconnect();
  if (percent < 8) return change_connection();
  if (percent < 20) return run_transaction();
  if (percent < 25) return prepare_twice();
  use_statements();
}

// After its first step, the process must remember a text for as long as nothing changes.
void PreparingConnection::prepare_twice() {
  const std::optional<std::size_t> period = history_.quiet_period();
  const TimePoint began = world_.now();
  std::optional<Handle>& handle = handles_.front();
  finalize(handle);
  prepare(handle);
  if (!handle) return;
  const Text& text = *handle->text;
  const bool was_described = handle->remembered.empty();
  step(*handle);
  if (!was_described || !handle->prepared.has_succeeded() || text.kind == Text::Kind::pragma ||
      has_had_temp_table_ || process_.has_small_cache || process_.rules.is_inspected(text) ||
      !period || history_.quiet_period() != period || watch_.has_trouble_since(began))
    return;
  // A node that loses the leader's response to a write answers with the stored one.
  if (text.kind == Text::Kind::change && !watch_.has_schema_version() &&
      watch_.causes().explains(ErrorKind::unknown_outcome, "no schema version", began) &&
      excluded("descriptions after a stored response"))
    return;
  const bool has_sent = ask(text, client::Statement::preparing(text.sql)).has_sent;
  expect("description not remembered", text, true,
         has_sent ? "it sent a request, although the text had just run" : "");
}

void PreparingConnection::use_statements() {
  std::optional<Handle>& handle = handles_.at(rng_.below(handles_.size()));
  if (!handle || (handle->was_stepped ? rng_.chance(4, 5) : rng_.chance(1, 4))) {
    finalize(handle);
    prepare(handle);
    if (rng_.chance(1, 4)) return;
  }
  if (handle) step(*handle);
}

// The client keeps a plain BEGIN back, but sends a read-only one at once.
void PreparingConnection::run_transaction() {
  const std::string begin = one_of(rng_, {"BEGIN", "BEGIN READONLY", "BEGIN IMMEDIATE"});
  has_writer_ = begin.ends_with("IMMEDIATE");
  if (has_writer_) snapshot_since_ = history_.now(true);
  execute(begin);
  facts_.is_in_transaction = true;
  if (rng_.chance(3, 4)) {
    for (std::optional<Handle>& handle : handles_) {
      finalize(handle);
      prepare(handle);
    }
  }
  // Another connection may migrate before the first step, which must then see the new schema.
  if (!is_on_writer() && rng_.chance(1, 2)) thread_.sleep(milliseconds(500));
  for (std::uint64_t left = rng_.between(1, 4); left > 0; --left) {
    if (!is_on_writer()) thread_.sleep(draw_between(rng_, {}, milliseconds(200)));
    use_statements();
  }
  execute(one_of(rng_, {"COMMIT", "ROLLBACK"}));
  end_transaction();
}

void PreparingConnection::end_transaction() {
  facts_.is_in_transaction = has_writer_ = false;
  snapshot_since_.reset();
  steps_.clear();
}

void PreparingConnection::migrate() {
  SchemaHistory::Schema* const schema = history_.begin_migration();
  if (schema == nullptr) return;
  // The client does not repeat an exclusive transaction, so its entry can be lost for good.
  const bool is_exclusive = rng_.chance(2, 3);
  std::vector<client::Statement> script{
      client::Statement(is_exclusive ? "BEGIN EXCLUSIVE" : "BEGIN IMMEDIATE")};
  for (const std::string& sql : schema->script) script.emplace_back(sql);
  facts_.is_in_transaction = has_writer_ = true;
  own_schema_ = schema;
  if (!send(script).outcome) throw Broken{};
  for (std::uint64_t left = rng_.below(6); left > 0; --left) use_statements();
  std::optional<bool> has_committed = false;
  bool is_broken = false;
  if (rng_.chance(1, 3)) {
    execute("ROLLBACK");
  } else {
    if (is_exclusive) may_cut_leader_off_();
    history_.note_commit_sent(*schema);
    const client::Outcome outcome = send(std::array{client::Statement("COMMIT")}).outcome;
    is_broken = !outcome;
    has_committed = outcome || outcome.has_committed();
    if (!*has_committed && outcome.kind != client::Outcome::Kind::no_effect) has_committed.reset();
  }
  history_.end_migration(*std::exchange(own_schema_, nullptr), has_committed);
  if (is_broken) throw Broken{};
  if (*has_committed) seen_since_ = history_.now(false);
  end_transaction();
}

void PreparingConnection::change_connection() {
  if (facts_.has_temp_table || rng_.chance(1, 4)) {
    execute(facts_.has_temp_table ? kDropTempTable : kCreateTempTable);
    facts_.has_temp_table = !facts_.has_temp_table;
    has_had_temp_table_ = true;
  } else if (rng_.chance(1, 6)) {
    execute("PRAGMA defer_foreign_keys = 1");
    facts_.has_deferred_keys = true;
  } else {
    const std::size_t which = rng_.below(settings_.size());
    settings_.at(which) = fmt::format("PRAGMA {}={:d}", kSettingNames.at(which), rng_.chance(1, 3));
    execute(settings_.at(which));
  }
}

void PreparingConnection::reconnect() {
  for (std::optional<Handle>& handle : handles_) finalize(handle);
  if (stream_) stream_->close();  // The destructor must have nothing to wait for.
  if (own_schema_ != nullptr) history_.end_migration(*std::exchange(own_schema_, nullptr), false);
  stream_.emplace(process_.cluster, &process_.cache);
  facts_ = {};
  has_had_temp_table_ = false;
  end_transaction();
  for (std::size_t i = 0; i < settings_.size(); ++i) {
    settings_.at(i) = fmt::format("PRAGMA {}=0", kSettingNames.at(i));
    stream_->set_later(client::Statement(settings_.at(i)));
  }
}

void PreparingConnection::prepare(std::optional<Handle>& handle) {
  const Text& text = kTexts.at(rng_.below(kTexts.size()));
  const Returned returned = ask(text, client::Statement::preparing(text.sql));
  if (!returned.outcome) return;
  handle.emplace(
      &text, client::PreparedText(process_.cache, client::Statement(text.sql), returned.result),
      returned.has_sent ? "" : answer_text(real_client::seen_description(returned.result)));
  // These are rare where the process then never remembers the text again.
  if (rng_.chance(1, text.expands_star ? 60 : 2)) read_columns(handle, client::ColumnUse::names);
  if (handle && rng_.chance(1, 120)) read_columns(handle, client::ColumnUse::types);
}

void PreparingConnection::read_columns(std::optional<Handle>& handle, client::ColumnUse use) {
  const Text& text = *handle->text;
  const bool must_be_current =
      process_.rules.note_column_use(text, use == client::ColumnUse::types);
  if (handle->prepared.note_column_use(use)) {
    const Returned returned = ask(text, client::Statement::describing(text.sql));
    if (!returned.outcome) return finalize(handle);
    handle.emplace(
        &text, client::PreparedText(process_.cache, client::Statement(text.sql), returned.result),
        "");
  }
  if (must_be_current)
    expect("call answered without the server", text, true,
           handle->remembered.empty() ? "" : "the program then read remembered columns");
}

void PreparingConnection::step(Handle& handle) {
  const Text& text = *handle.text;
  has_writer_ |= facts_.is_in_transaction && text.kind == Text::Kind::change;
  if (facts_.is_in_transaction && !snapshot_since_) snapshot_since_ = history_.now(is_on_writer());
  const Returned returned = ask(text, real_client::client_statement(statement_of(text)));
  handle.was_stepped = true;
  if (!returned.outcome) {
    handle.prepared.note_failure(returned.outcome.extended_code);
    return process_.rules.note_doubt(text);
  }
  process_.rules.note_success(text);
  const std::string remembered = std::exchange(handle.remembered, "");
  if (handle.prepared.note_success(returned.result)) {
    ask(text, client::Statement::describing(text.sql));
  } else if (!remembered.empty() && !returned.result.columns.empty()) {
    // The program goes on with the remembered origins, so they must now be current.
    judge(text, true, remembered, false);
  }
}

void PreparingConnection::finalize(std::optional<Handle>& handle) {
  if (!handle) return;
  handle->prepared.note_finalization();
  if (!handle->was_stepped) process_.rules.note_doubt(*handle->text);
  handle.reset();
}

void PreparingConnection::prepare_in_failed_transaction() {
  for (const Text& text : kTexts) {
    const Returned returned = send(std::array{client::Statement::preparing(text.sql)});
    expect("call answered without the server", text, true,
           returned.outcome ? "its transaction has failed" : "");
  }
}

// A request always lets the event queue run, so this needs no word from the client.
PreparingConnection::Returned PreparingConnection::send(
    std::span<const client::Statement> statements) {
  const client::Statement& first = statements.front();
  Trace& trace = world_.trace();
  if (trace.enabled())
    trace.emit(EventKind::client,
               first.kind == client::Statement::Kind::describe ? "describe" : "call",
               Trace::kCluster, {{"text", first.sql}});
  const std::uint64_t events = world_.queue().events_run();
  Returned returned;
  watch_.begin_call(*stream_);
  returned.outcome = stream_->run(
      statements, [&](client::StatementResult&& result) { returned.result = std::move(result); },
      {.timeout = kCallTimeout});
  watch_.repeats().end_call(returned.outcome, kCallTimeout);
  returned.has_sent = world_.queue().events_run() != events;
  facts_.has_response |= returned.has_sent;
  if (trace.enabled())
    trace.emit(EventKind::client, "return", Trace::kCluster,
               {{"succeeded", returned.outcome.succeeded},
                {"text", fmt::format("{}: {} {}", first.sql, returned.outcome.code.text(),
                                     returned.outcome.message)}});
  return returned;
}

void PreparingConnection::execute(const std::string& sql) {
  if (!send(std::array{client::Statement(sql)}).outcome) throw Broken{};
}

// The result that it returns has no rows.
PreparingConnection::Returned PreparingConnection::ask(const Text& text,
                                                       const client::Statement& statement) {
  const bool describes = statement.kind == client::Statement::Kind::describe;
  const Tick started = history_.now(is_on_writer());
  Returned returned = send({&statement, 1});
  const client::Outcome& outcome = returned.outcome;
  if (!outcome && !is_sql_error(outcome)) {
    if (facts_.is_in_transaction && outcome.kind != client::Outcome::Kind::error)
      prepare_in_failed_transaction();
    throw Broken{};
  }
  if (returned.has_sent) {
    seen_since_ = std::min(started, snapshot_since_.value_or(started));
  } else {
    expect("call answered without the server", text, describes,
           std::string(process_.rules.objection(text, describes, facts_)));
  }
  client::StatementResult executed;
  executed.columns = returned.result.columns;
  executed.rows = std::move(returned.result.rows);
  const hrana::Outcome seen = !outcome    ? real_client::seen_error(outcome)
                              : describes ? real_client::seen_description(returned.result)
                                          : real_client::seen_result(std::move(executed));
  judge(text, describes, answer_text(seen), returned.has_sent);
  return returned;
}

// A transaction has one snapshot. It moves to a later state only if all its results stay the same.
bool PreparingConnection::fits_earlier_steps(SchemaHistory::Schema& schema) const {
  return std::ranges::all_of(steps_, [&schema](const Answered& each) {
    return SchemaHistory::answer(schema, each.question) == each.answer;
  });
}

void PreparingConnection::judge(const Text& text, bool describes, const std::string& answer,
                                bool has_sent) {
  std::vector<std::string> allowed;
  if (text.kind == Text::Kind::pragma_without_effect) {
    // The value is the node's own, so plain SQLite cannot tell it.
    std::string& known = process_.rules.pragma_answer(text, describes);
    if (has_sent && (describes || !(facts_.is_in_transaction || is_on_writer()))) known = answer;
    if (has_sent) return;
    allowed.push_back(known);
  } else {
    Question question{statement_of(text), describes, {settings_.begin(), settings_.end()}};
    if (facts_.has_temp_table) question.setup.emplace_back(kCreateTempTable);
    for (SchemaHistory::Schema* const schema :
         own_schema_ != nullptr ? SchemaHistory::Schemas{own_schema_}
                                : history_.possible(seen_since_, has_sent && is_on_writer()))
      if (fits_earlier_steps(*schema)) allowed.push_back(SchemaHistory::answer(*schema, question));
    if (facts_.is_in_transaction && !describes) steps_.push_back({std::move(question), answer});
  }
  expect("prepared statement differs from plain SQLite", text, describes,
         std::ranges::count(allowed, answer) > 0
             ? ""
             : fmt::format("it gave {:?}, and only these are possible: {}", answer, allowed));
}

void PreparingConnection::expect(PlacedRule rule, const Text& text, bool describes,
                                 const std::string& objection) {
  world_.violations().judged(rule);
  if (!objection.empty())
    world_.violations().report(world_.now(), rule,
                               fmt::format("the real client {} '{}', but {}",
                                           describes ? "prepared" : "ran", text.sql, objection));
}

}  // namespace lockstep::sim::descriptions
