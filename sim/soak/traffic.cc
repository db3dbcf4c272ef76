#include "sim/soak/traffic.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kWriteTimeout = seconds(15);
constexpr Duration kWriteRetryPause = milliseconds(200);
// The cluster must acknowledge some write in this time, which is longer than any short fault.
constexpr Duration kWriteProgressBound = std::chrono::minutes(2);

// Fills in the ID and the index. Returns false unless the write has succeeded.
bool read_commit(const Exchange& exchange, RowCommit& commit) {
  const Answer answer = read_answer(exchange);
  if (answer.outcome != check::Outcome::ok || answer.results.size() != 2 ||
      answer.results[0].rows.size() != 1 || !answer.results[1].error.empty())
    return false;
  commit.id = to_integer(answer.results[0].rows[0].at(0)).value_or(0);
  commit.index = answer.raft_index.value_or(0);
  return true;
}

}  // namespace

bool AgedTraffic::create_tables() {
  return cluster_
      .ask(http_request("POST", "/db/execute?transaction", R"j([
"CREATE TABLE events(id INTEGER PRIMARY KEY, token INTEGER, body BLOB)",
"CREATE INDEX events_by_token ON events(token)",
"CREATE TABLE touches(id INTEGER PRIMARY KEY, n INTEGER)",
"INSERT INTO touches VALUES(1, 0)"])j"))
      .has_value();
}

api::Request AgedTraffic::request_for(const RowWrite& write) const {
  api::Request request = http_request(
      "POST", "/db/request?transaction&raft_index&timeout=5s",
      fmt::format(R"j([["INSERT INTO events(token, body) VALUES(?, {}(?)) RETURNING id", {}, {}],)j"
                  R"j(["DELETE FROM events WHERE id <= last_insert_rowid() - ?", {}]])j",
                  write.has_zeros ? "zeroblob" : "randomblob", write.token, write.bytes,
                  cluster_.profile.rows));
  if (write.key != 0) request.headers.emplace_back("idempotency-key", std::to_string(write.key));
  return request;
}

std::vector<RowCommit> AgedTraffic::run(const Burst& burst, const std::function<void()>& fault) {
  World& world = cluster_.world;
  burst_ = burst;
  may_fail_ = static_cast<bool>(fault);
  started_ = 0;
  for (busy_clients_ = 0; busy_clients_ < burst.clients; ++busy_clients_)
    world.queue().after({}, [this] { start_write(); });
  const auto run_while = [&](const auto& goes_on) {
    while (goes_on() && cluster_.ok()) {
      const std::size_t before = acknowledged_.size();
      world.run_until([&] { return !goes_on(); }, kWriteProgressBound);
      if (goes_on())
        cluster_.expect("no progress", acknowledged_.size() > before, "no write succeeds: {}",
                        world.progress_text());
    }
  };
  if (fault) {
    run_while([this, moment = rng_.below(burst.writes)] { return started_ <= moment; });
    if (cluster_.ok()) fault();
  }
  run_while([this] { return busy_clients_ > 0; });
  std::vector<RowCommit> commits;
  for (const auto& [id, commit] : std::exchange(acknowledged_, {})) {
    const std::int64_t expected = cluster_.ledger.newest().id + 1;
    if (!cluster_.expect("acknowledged row lost", id >= expected,
                         "a new row got the ID {}, although row {} was acknowledged", id,
                         expected - 1) ||
        !cluster_.expect("row inserted twice", id == expected,
                         "row {} exists, but no client was told of it", expected))
      break;
    cluster_.ledger.append(commit);
    commits.push_back(commit);
  }
  return commits;
}

void AgedTraffic::start_write() {
  if (started_ == burst_.writes) {
    --busy_clients_;
    return;
  }
  ++started_;
  RowCommit commit;
  if (may_fail_ || rng_.chance(burst_.keyed_per_100, 100)) commit.write.key = ++last_key_;
  commit.write.token = static_cast<std::int64_t>(rng_.below(1'000'000'000));
  commit.write.bytes = rng_.between(burst_.row_bytes / 2, burst_.row_bytes * 3 / 2);
  commit.write.has_zeros = burst_.has_zeros;
  commit.sent = cluster_.now();
  send(commit);
}

void AgedTraffic::send(const RowCommit& commit) {
  cluster_.world.clients().send(
      cluster_.draw_machine(rng_), request_for(commit.write), kWriteTimeout,
      [this, commit](const Exchange& exchange) { take_response(commit, exchange); });
}

void AgedTraffic::take_response(RowCommit commit, const Exchange& exchange) {
  EventQueue& queue = cluster_.world.queue();
  if (!read_commit(exchange, commit)) {
    cluster_.expect("unexpected response", may_fail_, "without a fault, a write got {} {:.300}",
                    exchange.fate == Fate::answered ? "the response" : "no response",
                    exchange.response.body);
    queue.after(kWriteRetryPause, [this, commit] { send(commit); });
    return;
  }
  commit.acknowledged = cluster_.now();
  cluster_.expect("acknowledged row lost", acknowledged_.emplace(commit.id, commit).second,
                  "two writes were told that they inserted row {}", commit.id);
  const Duration pause(rng_.below(static_cast<std::uint64_t>(2 * burst_.pause.count()) + 1));
  queue.after(pause, [this] { start_write(); });
}

bool AgedTraffic::is_remembered(const RowCommit& commit) {
  Exchange exchange{.fate = Fate::answered, .response = {}};
  exchange.response.body = cluster_.ask(request_for(commit.write)).value_or("");
  RowCommit again;
  return read_commit(exchange, again) && again.id == commit.id && again.index == commit.index;
}

bool AgedTraffic::touch(bool is_queued) {
  api::Request request = http_request("POST", is_queued ? "/db/execute?queue&wait" : "/db/execute",
                                      R"(["UPDATE touches SET n = n + 1 WHERE id = 1"])");
  ++touches_;
  if (!is_queued) request.headers.emplace_back("idempotency-key", fmt::format("t{}", touches_));
  return cluster_.ask(std::move(request)).has_value();
}

}  // namespace lockstep::sim
