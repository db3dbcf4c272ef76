#include "sim/features/sql/request_sender.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/features/sql/db_response.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim::generated {
namespace {

using hrana::Role;
using Route = DbRequest::Route;

constexpr char kReusedKey[] = "its key belongs to another request";

bool is_linearizable(const DbRequest& request) {
  return request.level == "linearizable" || request.level == "strong";
}

bool has_named_arguments(const hrana::Statement& text) {
  return !text.arguments.empty() && !text.arguments.front().name.empty();
}

}  // namespace

void RequestSender::insert_anywhere(StatementList& texts, const StatementList& more) {
  std::size_t at = 0;
  for (const hrana::Statement& each : more) {
    at = rng_.between(at, texts.size());
    texts.insert(texts.begin() + static_cast<std::ptrdiff_t>(at++), each);
  }
}

void RequestSender::add_transaction_control(StatementList& texts) {
  using Words = std::vector<const char*>;
  StatementList control;
  for (const char* sql : one_of<Words>(rng_, {{"BEGIN", "COMMIT"},
                                              {"BEGIN IMMEDIATE", "END"},
                                              {"BEGIN; PRAGMA defer_foreign_keys = ON", "COMMIT"},
                                              {"BEGIN", "ROLLBACK"},
                                              {"SAVEPOINT a", "RELEASE a"},
                                              {"SAVEPOINT a", "ROLLBACK TO a", "RELEASE a"},
                                              {"BEGIN"},
                                              {"COMMIT"}}))
    control.push_back({Role::write, sql});
  if (control.size() != 2 || rng_.chance(1, 2)) return insert_anywhere(texts, control);
  texts.insert(texts.begin(), control.front());
  texts.push_back(control.back());
}

// Makes texts of several statements, which consume their positional arguments in turn.
void RequestSender::join_some(StatementList& texts) {
  StatementList joined;
  for (hrana::Statement& text : texts) {
    if (joined.empty() || has_named_arguments(text) || has_named_arguments(joined.back()) ||
        rng_.chance(1, 4)) {
      joined.push_back(std::move(text));
      continue;
    }
    hrana::Statement& last = joined.back();
    last.sql += ";\n" + text.sql;
    last.arguments.insert(last.arguments.end(), text.arguments.begin(), text.arguments.end());
    if (text.role == Role::write) last.role = Role::write;
  }
  texts = std::move(joined);
}

StatementList RequestSender::draw_texts() {
  ClientSql& sql = client_.sql;
  StatementList texts = {rng_.chance(1, 12) ? sql.request_write() : sql.write()};
  for (auto left = rng_.below(4); left > 0; --left) insert_anywhere(texts, {sql.statement()});
  if (rng_.chance(1, 16)) insert_anywhere(texts, {sql.script()});
  if (rng_.chance(1, 8)) insert_anywhere(texts, {sql.counters()});
  if (rng_.chance(1, 8)) insert_anywhere(texts, sql.setting());
  if (rng_.chance(1, 16)) insert_anywhere(texts, sql.temporary_objects());
  if (rng_.chance(1, 6)) add_transaction_control(texts);
  if (rng_.chance(1, 5)) join_some(texts);
  if (rng_.chance(1, 16)) insert_anywhere(texts, {{.sql = one_of(rng_, {"", "/* nothing */"})}});
  return texts;
}

DbRequest RequestSender::draw_request(Route route, StatementList texts) {
  DbRequest request{.route = route,
                    .texts = std::move(texts),
                    .transaction = rng_.chance(2, 5),
                    .wait = route == Route::queue && rng_.chance(3, 4),
                    .noparse = rng_.chance(1, 10),
                    .associative = rng_.chance(1, 4),
                    .blob_array = rng_.chance(1, 3),
                    .qualify_columns = rng_.chance(1, 6),
                    .timings = rng_.chance(1, 8),
                    .pretty = rng_.chance(1, 10),
                    .stored_values = rng_.chance(1, 5),
                    .own_commit = rng_.chance(1, 10)};
  if (route == Route::request || route == Route::query)
    request.level = one_of(rng_, {"", "none", "weak", "auto", "linearizable", "strong"});
  // A request may take a step for each nanosecond. A transaction that runs out has no effect.
  if (request.transaction && rng_.chance(1, 8))
    request.db_timeout_ns = one_of<std::uint64_t>(rng_, {100, 1'000, 1'000'000});
  return request;
}

void RequestSender::add_flaw(DbRequest& request) {
  if (request.route == Route::queue) {
    request.key = "queued";
    request.flaw = "a queued write cannot have a key";
  } else {
    request.key.clear();
    const char* const pragma = one_of(rng_, {"PRAGMA journal_mode = DELETE",
                                             "pragma main.synchronous=0", "PRAGMA wal_checkpoint"});
    insert_anywhere(request.texts, {{Role::setting, pragma}});
    request.flaw = "it has a disallowed PRAGMA";
  }
}

void RequestSender::write(StatementList texts) {
  // The requests of a queued batch share their random numbers with those of other workloads.
  const bool is_queued =
      rng_.chance(1, 4) && std::ranges::none_of(texts, [](const hrana::Statement& text) {
        return text.sql.contains("random");
      });
  const Route route = is_queued ? Route::queue : one_of(rng_, {Route::execute, Route::request});
  DbRequest request = draw_request(route, std::move(texts));
  Unit& unit = client_.new_unit();
  if (!is_queued) request.key = client_.draw_key(unit);
  if (rng_.chance(1, 40)) add_flaw(request);
  send(std::move(request), unit);
}

// Sends an earlier request again, with one change to what identifies it.
void RequestSender::reuse_key(DbRequest request) {
  hrana::Statement& text = request.texts[rng_.below(request.texts.size())];
  const std::uint64_t change = rng_.below(6);
  if (change == 0)
    request.transaction = !request.transaction;
  else if (change == 1)
    request.noparse = !request.noparse;
  else if (change == 2)
    request.route = request.route == Route::execute ? Route::request : Route::execute;
  else if (!text.arguments.empty())
    text.arguments.front().value = std::int64_t{77};
  else
    text.sql += "; SELECT 1";
  request.flaw = kReusedKey;
  send(std::move(request));
}

void RequestSender::write_any() {
  if (stored_ && rng_.chance(1, 8)) return reuse_key(std::exchange(stored_, std::nullopt).value());
  write(draw_texts());
}

void RequestSender::read(StatementList texts, bool is_current) {
  const Route route = one_of(rng_, {Route::query, Route::query, Route::request});
  if (route == Route::query && rng_.chance(1, 10))
    insert_anywhere(texts, {client_.sql.plain_write()});
  if (route == Route::query && rng_.chance(1, 30))
    insert_anywhere(texts, {client_.sql.large_query()});
  DbRequest request = draw_request(route, std::move(texts));
  Unit& unit = client_.new_unit();
  if (is_current && !is_linearizable(request)) request.min_index = unit.began.value;
  if (rng_.chance(1, 3)) request.key = client_.draw_key(unit);
  send(std::move(request), unit);
}

void RequestSender::read_any() {
  StatementList texts(rng_.between(1, 3));
  std::ranges::generate(texts, [this] { return client_.sql.query(); });
  // A text returns the rows of its last statement.
  if (rng_.chance(1, 10)) texts.back().sql = "SELECT 0; " + texts.back().sql;
  if (rng_.chance(1, 8)) insert_anywhere(texts, client_.sql.setting());
  if (rng_.chance(1, 16)) insert_anywhere(texts, {{.sql = one_of(rng_, {"", "-- nothing"})}});
  read(std::move(texts), rng_.chance(1, 2));
}

// A tag in the SQL makes each text new to the statement cache, so it is often a surplus argument.
void RequestSender::add_tag(DbRequest& request, const Unit& unit) {
  // A request that reuses a key keeps its old tag, which would otherwise be a second change.
  if (request.route == Route::query || request.flaw == kReusedKey) return;
  const bool is_queued = request.route == Route::queue;
  for (hrana::Statement& text : request.texts) {
    if (text.sql.empty() && !is_queued) continue;
    if (text.sql.contains("gen_") && !has_named_arguments(text) && rng_.chance(1, 2))
      text.arguments.push_back({"", unit.tag()});
    else
      text.sql += unit.tag();
    // The tags of queued texts tell them from those of other workloads in the same batch.
    if (!is_queued) return;
  }
}

void RequestSender::send(DbRequest request) {
  send(std::move(request), client_.new_unit());
}

void RequestSender::send(DbRequest request, Unit& unit) {
  add_tag(request, unit);
  api::Request encoded = encode_request(request, rng_);
  unit.request = std::move(request);
  client_.connection.send(std::move(encoded), false,
                          [this, &unit](const Connection::Delivery& delivery) {
                            record(unit, delivery);
                            client_.on_done();
                          });
}

void RequestSender::record(Unit& unit, const Connection::Delivery& delivery) {
  const DbRequest& request = *unit.request;
  const Answer answer = read_answer(delivery.exchange);
  const api::Response& response = delivery.exchange.response;
  if (answer.outcome != check::Outcome::ok && !is_error_of_statements(answer.error)) {
    if (answer.outcome == check::Outcome::fail && !delivery.is_repeated)
      unit.claim = Unit::Claim::no_effect;
    if ((response.status == 400 || response.status == 422) && request.flaw.empty())
      client_.report("unexpected response",
                     fmt::format("the valid request {} got status {}: {}", request.target(),
                                 response.status, response.body));
    return;
  }
  if (!request.flaw.empty())
    return client_.report("unexpected response",
                          fmt::format("{} was accepted although {}: {:.300}", request.target(),
                                      request.flaw, response.body));
  if (request.route == Route::queue && !request.wait) return;
  unit.response = response.body;
  unit.reported = LogIndex{answer.raft_index.value_or(0)};
  unit.oldest = is_linearizable(request) ? delivery.oldest : LogIndex{request.min_index};
  unit.newest = delivery.newest;
  if (request.route == Route::query || !request.has_write()) return;
  acknowledge(unit, delivery);
  if (!request.key.empty() && !client_.world.swarm().expires_keys &&
      !response.body.contains("disk is full"))
    stored_ = request;
}

}  // namespace lockstep::sim::generated
