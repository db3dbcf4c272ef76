#include "sim/features/service/faulty_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "sim/clients/requests.h"
#include "sim/features/service/limits.h"
#include "sim/features/service/pipeline.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr Duration kStreamPatience = seconds(15);
constexpr Duration kForwardedThinkMax = milliseconds(400);
constexpr std::uint64_t kFrozenConnectionsMax = 6;
constexpr char kFaultyUpdate[] = "UPDATE probe SET n = n + 1 WHERE id = 1 ";
// Each row of `c` reads all of `bulk` from the disk, because the page cache is smaller.
constexpr char kVeryLongRead[] =
    R"j(["WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 400) )j"
    R"j(SELECT sum((SELECT sum(unicode(b) + i) FROM bulk)) FROM c"])j";
// The node reads 16 chunks ahead, so the leader has some of these when the client disconnects.
constexpr int kChunksBeforeDisconnect = 24;

class AbandonedBody final : public api::BodyRest {
 public:
  explicit AbandonedBody(std::size_t chunk_bytes) : chunk_bytes_(chunk_bytes) {}
  void next(Got got) override {
    if (++chunks_ > kChunksBeforeDisconnect) return got(fail(Errc::io, "the client disconnected"));
    got(std::string(chunk_bytes_, '\n'));
  }

 private:
  const std::size_t chunk_bytes_;
  int chunks_ = 0;
};

api::Request get_of(std::string target) {
  return {.method = "GET", .target = std::move(target), .headers = {}, .body = {}};
}

}  // namespace

FaultyClient::FaultyClient(World& world, ServiceOracle& oracle)
    : world_(world), oracle_(oracle), rng_(world.rng().derive("faulty client")) {}

void FaultyClient::start(TimePoint until) {
  until_ = until;
  const Disturbed disturbed = world_.swarm().disturbed;
  if (disturbed == Disturbed::client || (disturbed == Disturbed::follower && rng_.chance(3, 4)))
    later();
}

void FaultyClient::later() {
  const TimePoint when = world_.now() + milliseconds(rng_.below(800));
  if (when >= until_) return;
  world_.queue().at(when, [this] {
    world_.swarm().disturbed == Disturbed::client ? misbehave() : forward_transaction();
  });
}

void FaultyClient::misbehave() {
  const std::size_t machine = rng_.chance(1, 2) ? 0 : rng_.below(world_.size());
  switch (rng_.below(world_.swarm().changes.enabled ? 10 : 8)) {
    case 0:
      return stop_reading(machine, http_request("POST", "/db/query", R"(["SELECT * FROM bulk"])"));
    case 1:
      return stop_reading(machine, get_of(rng_.chance(1, 2) ? "/db/backup" : "/db/backup?fmt=sql"));
    case 2:
      return freeze_writers(machine);
    case 3:
      return run(machine, "", {"BEGIN", "SELECT count(*) FROM probe"},
                 [this](const std::string&) { later(); });
    case 4: {
      const Duration limit = world_.swarm().node.streams.total_timeout;
      const std::string update = kFaultyUpdate + oracle_.blockers().add_transaction(limit);
      return run(machine, "", {"BEGIN", update}, [this, machine, update](const std::string& baton) {
        keep_busy(machine, baton, update);
      });
    }
    case 5:
      return abandon_uploads(machine);
    case 6:
      return write_endlessly(machine);
    case 7:
      return send(machine, http_request("POST", "/db/query?level=linearizable", kVeryLongRead),
                  milliseconds(rng_.between(200, 2'000)));
    default:
      return stop_reading(machine, get_of("/db/changes?since=0"));
  }
}

// The client disconnects after `patience`.
void FaultyClient::send(std::size_t machine, api::Request request, Duration patience) {
  world_.clients().send(machine, std::move(request), patience,
                        [this](const Exchange&) { later(); });
}

void FaultyClient::stop_reading(std::size_t machine, api::Request request) {
  request.headers.emplace_back("x-stalls", "");
  send(machine, std::move(request), milliseconds(rng_.between(500, 5'000)));
}

// All connections of the application begin to write at once, and share one allowance. With BEGIN
// EXCLUSIVE each has the whole idle timeout, so there are few of those.
void FaultyClient::freeze_writers(std::size_t machine) {
  const Duration idle_timeout = world_.swarm().node.streams.idle_timeout;
  const char* const begin = draw_begin(rng_);
  const bool is_exclusive = std::string_view(begin).contains("EXCLUSIVE");
  const bool is_balanced = rng_.chance(1, 2);
  const std::uint64_t connections = rng_.between(1, is_exclusive ? 2 : kFrozenConnectionsMax);
  Duration limit = idle_timeout;
  if (connections > 1)
    limit += is_exclusive ? idle_timeout : std::min(idle_timeout, kShortIdleLimit);
  const std::string comment =
      oracle_.blockers().add_transaction(holds_writer(world_.swarm(), begin) ? limit : Duration());
  for (std::uint64_t i = 1; i <= connections; ++i)
    run(is_balanced ? (machine + i) % world_.size() : machine, "",
        {begin + comment, kFaultyUpdate + comment},
        [this, is_last = i == connections, idle_timeout](const std::string&) {
          if (is_last) world_.queue().after(idle_timeout, [this] { later(); });
        });
}

// The transaction is never idle, so only -transaction-timeout ends it. It may become too large to
// be suspended in concurrent mode.
void FaultyClient::keep_busy(std::size_t machine, const std::string& baton,
                             const std::string& update) {
  if (baton.empty() || world_.now() >= until_) return later();
  const Duration pause = world_.swarm().node.streams.idle_timeout / 2;
  world_.queue().after(pause, [this, machine, baton, update] {
    run(machine, baton, {update},
        [this, machine, update](const std::string& next) { keep_busy(machine, next, update); });
  });
}

// Two of these faults would take all of the leader's eight places for uploads, if it kept them.
void FaultyClient::abandon_uploads(std::size_t machine) {
  for (int i = 0; i < 4; ++i) {
    api::Request request{.method = "POST", .target = "/db/load", .headers = {}, .body = "BEGIN;\n"};
    request.rest = std::make_shared<AbandonedBody>(world_.swarm().staged_piece_bytes);
    world_.clients().send(machine, std::move(request), kStreamPatience, [this, i](const Exchange&) {
      if (i == 0) world_.queue().after(seconds(1), [this] { later(); });
    });
  }
}

void FaultyClient::write_endlessly(std::size_t machine) {
  const bool disconnects = rng_.chance(1, 2);
  const Duration patience = disconnects ? milliseconds(rng_.between(20, 500)) : kStreamPatience;
  const Duration limit =
      disconnects ? patience + kDisconnectLimit : world_.swarm().node.write_timeout;
  const std::string body = fmt::format(
      R"j(["UPDATE probe {} SET n = (WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 )j"
      R"j(FROM c) SELECT max(i) FROM c)"])j",
      oracle_.blockers().add_write(limit));
  send(machine, http_request("POST", "/db/execute", body), patience);
}

void FaultyClient::forward_transaction() {
  const std::size_t machine = disturbed_follower(world_.swarm());
  const char* const begin = draw_begin(rng_);
  const std::string comment = oracle_.blockers().add_owned(machine, begin, kForwardedThinkMax);
  run(machine, "", {begin + comment, kFaultyUpdate + comment},
      [this, machine](const std::string& baton) {
        if (baton.empty()) return later();
        world_.queue().after(draw_pause(rng_, kForwardedThinkMax), [this, machine, baton] {
          run(machine, baton, {"COMMIT"}, [this](const std::string&) { later(); });
        });
      });
}

void FaultyClient::run(std::size_t machine, const std::string& baton,
                       std::initializer_list<std::string> sql,
                       std::function<void(const std::string&)> done) {
  api::Request request = pipeline_of(baton, sql, false);
  // A node must give up on a lost forwarded request before the final checks expect its response.
  request.target += "?timeout=10s";
  world_.clients().send(machine, std::move(request), kStreamPatience,
                        [done = std::move(done)](const Exchange& exchange) {
                          const bool has_failed = exchange.response.body.contains("\"error\"");
                          done(has_failed ? "" : text_of_member(exchange.response.body, "baton"));
                        });
}

}  // namespace lockstep::sim
