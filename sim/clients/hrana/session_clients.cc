#include "sim/clients/hrana/session_clients.h"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/availability/service_oracle.h"
#include "sim/clients/hrana/client_position.h"
#include "sim/clients/hrana/program_client.h"
#include "sim/clients/hrana/repeating_client.h"
#include "sim/clients/interactive/hrana_messages.h"
#include "sim/judges/session_reads/session_read_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr char kReadItems[] = "SELECT item FROM sr_items ORDER BY place";

class SessionClients : public std::enable_shared_from_this<SessionClients> {
 public:
  SessionClients(World& world, TimePoint until)
      : world_(world),
        until_(until),
        rng_(world.rng().derive("session clients")),
        oracle_(world.violations()) {}

  void create_table() {
    if (world_.now() >= until_) return;
    world_.clients().send(
        world_.leader().value_or(0),
        json_post(
            "/db/execute?timeout=10s",
            R"json(["CREATE TABLE IF NOT EXISTS sr_items(place INTEGER PRIMARY KEY, item)"])json"),
        world_.swarm().client_timeout + seconds(1),
        [self = shared_from_this()](const Exchange& exchange) {
          if (hrana::has_executed_all(read_answer(exchange))) return self->schedule_burst();
          self->world_.queue().after(milliseconds(100), [self] { self->create_table(); });
        });
  }

 private:
  using Began = SessionReadOracle::Began;
  // It gets a reply without results if there was no response.
  using Then = std::function<void(const Began&, const HranaReply&)>;
  struct Client {
    hrana::ClientPosition position;
    std::uint64_t actions_left = 0;  // Zero while it is idle.
  };
  struct Sending {
    std::vector<std::string> statements;
    std::string baton = {};
    bool closes = true;
    bool is_replayed = false;  // A proxy sends it twice with a key, and drops the first response.
  };

  static constexpr std::size_t kClients = 3;
  static constexpr std::int64_t kItemsMax = 120;
  static constexpr std::uint64_t kBurstPauseMaxMs = 700;

  // The clients of a burst overlap, so that their nodes have not heard of each other's commits.
  void schedule_burst() {
    const TimePoint next = world_.now() + milliseconds(rng_.between(20, kBurstPauseMaxMs));
    if (next >= until_ || last_item_ >= kItemsMax) return;
    world_.queue().at(next, [self = shared_from_this()] {
      for (std::size_t client = 0; client < kClients; ++client) {
        if (self->clients_.at(client).actions_left > 0) continue;
        self->clients_.at(client).actions_left = self->rng_.between(2, 5);
        self->act(client);
      }
      self->schedule_burst();
    });
  }

  void act(std::size_t client) {
    const std::uint64_t choice = rng_.below(10);
    if (choice < 3) return read(client);
    if (choice < 6) return append(client);
    if (choice < 8) return run_transaction(client);
    probe(client);
  }

  // Whatever an action has shown, the read after it must show too.
  void read(std::size_t client) {
    // A response to a request that reads nothing must not give a client a stale position.
    if (!clients_.at(client).position.index() && rng_.chance(1, 2))
      return send(client, {.statements = {"BEGIN"}},
                  [this, client](const Began&, const HranaReply&) { read(client); });
    send(client, {.statements = {kReadItems}}, [this](const Began& began, const HranaReply& reply) {
      if (!reply.results.empty()) oracle_.read(world_.now(), began, reply.results[0]);
      if (--clients_.at(began.client).actions_left > 0) act(began.client);
    });
  }

  static std::string append_of(std::int64_t item) {
    return fmt::format(
        "INSERT INTO sr_items SELECT coalesce(max(place), 0) + 1, {} FROM sr_items RETURNING place",
        item);
  }

  static std::size_t place_in(const HranaReply& reply) {
    return static_cast<std::size_t>(reply.results.at(0).at(0));
  }

  void append(std::size_t client) {
    const std::int64_t item = ++last_item_;
    Sending sending{.statements = {append_of(item)}};
    sending.is_replayed = !world_.swarm().expires_keys && rng_.chance(1, 2);
    if (!sending.is_replayed && rng_.chance(1, 3)) sending.statements.emplace_back(kReadItems);
    send(client, std::move(sending), [this, item](const Began& began, const HranaReply& reply) {
      if (!reply.results.empty()) oracle_.appended(world_.now(), began, item, place_in(reply), {});
      if (reply.results.size() > 1) oracle_.read(world_.now(), began, reply.results[1]);
      read(began.client);
    });
  }

  void run_transaction(std::size_t client) {
    auto write = [this](const Began& began, const HranaReply& first) {
      if (first.results.size() < 2) return read(began.client);
      oracle_.read(world_.now(), began, first.results[1]);
      const std::int64_t item = ++last_item_;
      send(began.client, {.statements = {append_of(item), "COMMIT"}, .baton = first.baton},
           [this, item, length = first.results[1].size()](const Began& then,
                                                          const HranaReply& reply) {
             if (reply.results.size() == 2)
               oracle_.appended(world_.now(), then, item, place_in(reply), length);
             read(then.client);
           });
    };
    send(client, {.statements = {"BEGIN", kReadItems}, .closes = false}, write);
  }

  // The statement changes nothing. It fails if the newest item that a client has seen is there.
  void probe(std::size_t client) {
    const Began chosen = oracle_.begin(world_.now(), client, false);
    if (chosen.length == 0) return read(client);
    Sending sending;
    if (rng_.chance(1, 2)) sending.statements.emplace_back("BEGIN");
    sending.statements.push_back(
        fmt::format("INSERT INTO sr_items SELECT * FROM sr_items WHERE place = {}", chosen.length));
    const bool commits = sending.statements.size() == 1;
    send(client, std::move(sending),
         [this, chosen, commits](const Began&, const HranaReply& reply) {
           const bool is_refused = reply.error && reply.error->code == "SQLITE_CONSTRAINT";
           // A deposed leader may miss the item in a transaction that does not commit.
           if (is_refused || (commits && !reply.results.empty()))
             oracle_.probed(world_.now(), chosen, is_refused);
           read(chosen.client);
         });
  }

  // Each of these must make the reads of the request linearizable.
  std::string draw_unusable_position(const std::string& cluster) {
    const std::array<std::string, 5> all = {std::string(cluster.size(), 'f') + ".1",
                                            cluster + ".4000000000", cluster + ".0",
                                            cluster + ".1x", "1"};
    return all.at(rng_.below(all.size()));
  }

  void send(std::size_t client, Sending sending, Then then) {
    world_.queue().after(microseconds(rng_.below(rng_.chance(1, 5) ? 20'000 : 500)),
                         [self = shared_from_this(), client, sending = std::move(sending),
                          then = std::move(then)] { self->send_now(client, sending, then); });
  }

  void send_now(std::size_t client, const Sending& sending, const Then& then) {
    if (world_.now() >= until_) return;
    const hrana::ClientPosition& position = clients_.at(client).position;
    api::Request request =
        position.added_to(hrana_request(sending.baton, sending.statements, sending.closes));
    const bool is_spoiled = position.index() && rng_.chance(1, 8);
    if (is_spoiled) request.headers.back().second = draw_unusable_position(position.cluster());
    const Began began = oracle_.begin(world_.now(), client, !position.index() || is_spoiled);
    if (!sending.is_replayed) return deliver(std::move(request), began, then);
    request.headers.emplace_back("idempotency-key", fmt::format("session {}", ++last_key_));
    world_.clients().send(rng_.below(world_.size()), request, world_.swarm().client_timeout,
                          [self = shared_from_this(), request, began, then](const Exchange&) {
                            if (self->world_.now() < self->until_)
                              self->deliver(request, began, then);
                          });
  }

  // A wrong position shows only at a node that has not applied what the client has seen.
  std::size_t draw_node() {
    std::size_t node = rng_.below(world_.size());
    if (rng_.chance(1, 4)) return world_.deposed_leader().value_or(node);
    if (rng_.chance(1, 2)) return node;
    std::optional<LogIndex> lowest;
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const Machine& machine = world_.machine(i);
      if (!machine.running() || (lowest && machine.node().applied() >= *lowest)) continue;
      lowest = machine.node().applied();
      node = i;
    }
    return node;
  }

  // A client without a position may have seen any commit, so its next position must cover all.
  void check_first_position(std::size_t client, LogIndex committed) {
    const std::optional<LogIndex> index = clients_.at(client).position.index();
    if (!index || *index >= committed) return;
    world_.violations().report(
        world_.now(), "session read misses what its client saw",
        fmt::format("session client {} had no position, and got {} although index {} was "
                    "committed before its request",
                    client, index->value, committed.value));
  }

  void deliver(api::Request request, const Began& began, const Then& then) {
    const std::size_t node = draw_node();
    const bool loses_response = rng_.chance(1, 15);
    const bool has_position = clients_.at(began.client).position.index().has_value();
    const LogIndex committed{has_position ? 0 : world_.raft_oracle().committed().size()};
    auto done = [self = shared_from_this(), began, then, loses_response,
                 committed](Exchange exchange) {
      if (loses_response) exchange = {};
      self->clients_.at(began.client).position.update(exchange);
      self->check_first_position(began.client, committed);
      const Result<HranaReply> reply =
          exchange.fate == Fate::answered ? read_hrana_reply(exchange.response) : HranaReply{};
      // A node that is not open responds with plain text.
      then(began, reply.value_or(HranaReply{}));
    };
    world_.clients().send(node, std::move(request), world_.swarm().client_timeout, std::move(done));
  }

  World& world_;
  const TimePoint until_;
  Rng rng_;
  SessionReadOracle oracle_;
  std::array<Client, kClients> clients_;
  std::int64_t last_item_ = 0;
  std::uint64_t last_key_ = 0;
};

}  // namespace

// Only the seeds that have interactive transactions also have time limits that fit into a run.
bool has_session_clients(std::uint64_t seed, const Swarm& swarm) {
  const bool is_fit = (swarm.hrana_clients || swarm.draws(Act::interactive_lists)) &&
                      !swarm.draws(Act::any) && swarm.disturbed == Disturbed::anything &&
                      swarm.nodes > 1 && swarm.node.versions.max >= wire::kLatencyVersion;
  return is_fit && Rng(seed).derive("session clients").chance(1, 4);
}

void start_session_clients(World& world, TimePoint until) {
  std::make_shared<SessionClients>(world, until)->create_table();
  if (!world.swarm().expires_keys) start_repeating_client(world, until);
}

}  // namespace lockstep::sim
