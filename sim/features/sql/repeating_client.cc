#include "sim/features/sql/repeating_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <source_location>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/interactive/hrana_messages.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

class RepeatingClient : public std::enable_shared_from_this<RepeatingClient> {
 public:
  RepeatingClient(World& world, TimePoint until)
      : world_(world), until_(until), rng_(world.rng().derive("repeating client")) {}

  void schedule() {
    world_.queue().after(milliseconds(rng_.between(50, 900)),
                         [self = shared_from_this()] { self->act(); });
  }

 private:
  using Statements = std::vector<std::string>;
  // It gets a reply without results if there was no response.
  using Then = std::function<void(const HranaReply&)>;

  static constexpr Rule kRule{"transaction outcome contradicts response"};
  static constexpr std::int64_t kRoundsMax = 30;

  void act() {
    if (!has_table_)
      return send(
          hrana_request("", Statements{"CREATE TABLE IF NOT EXISTS rp_rows(n UNIQUE)"}, true),
          [this](const HranaReply& reply) {
            has_table_ = !reply.results.empty();
            schedule();
          });
    if (++round_ > kRoundsMax) return;
    const std::uint64_t choice = rng_.below(3);
    choice == 0 ? run_guarded_batch() : choice == 1 ? continue_stream() : run_failing_script();
  }

  static std::string insert_of(std::int64_t number) {
    return fmt::format("INSERT INTO rp_rows VALUES({}) RETURNING rowid", number);
  }

  // The query fails if the row is there, and only this batch inserts the row.
  void run_guarded_batch() {
    const std::string guard =
        fmt::format("SELECT json(n || ' is there') FROM rp_rows WHERE n = {}", round_);
    send_twice(
        {"BEGIN", guard, insert_of(round_), "COMMIT"}, true, [this](const HranaReply& reply) {
          expect(!reply.error || !reply.error->message.contains("malformed JSON"),
                 "a batch has committed, but its repeat failed at the query before its write");
          schedule();
        });
  }

  void continue_stream() {
    Statements statements = {insert_of(round_)};
    const bool commits_twice = rng_.chance(1, 2);  // Its key then stores the whole response.
    if (commits_twice) statements = {"BEGIN", insert_of(-round_), "COMMIT", insert_of(round_)};
    send_twice(statements, false, [this, commits_twice](const HranaReply& inserted) {
      if (inserted.error || inserted.baton.empty()) return schedule();
      const Statements query = {"VALUES(last_insert_rowid()), (changes()), (total_changes())"};
      const std::vector<std::int64_t> counters = {inserted.results.back().at(0), 1,
                                                  commits_twice ? 2 : 1};
      send(hrana_request(inserted.baton, query, true), [this, counters](const HranaReply& reply) {
        if (!reply.results.empty())
          expect(reply.results[0] == counters,
                 fmt::format("the counters after a repeated INSERT are {}; expected {}",
                             reply.results[0], counters));
        schedule();
      });
    });
  }

  // SQLite keeps the first row. The second is in the transaction that fails.
  void run_failing_script() {
    const Statements script = {insert_of(round_), "BEGIN", insert_of(-round_), insert_of(-round_)};
    send_twice(script, rng_.chance(1, 2), [this](const HranaReply& failed) {
      expect(!failed.error || !failed.error->message.contains("Idempotency-Key cannot commit"),
             "a script that failed was refused as a whole because of its key");
      if (!failed.error || failed.error->code != "SQLITE_CONSTRAINT" || failed.results.size() != 3)
        return schedule();
      const Statements query = {fmt::format("SELECT n FROM rp_rows WHERE abs(n) = {}", round_)};
      send(hrana_request("", query, true), [this](const HranaReply& reply) {
        if (!reply.results.empty())
          expect(reply.results[0] == std::vector{round_},
                 fmt::format("a script that failed has left the rows {}", reply.results[0]));
        schedule();
      });
    });
  }

  void expect(bool holds, const std::string& otherwise,
              std::source_location place = std::source_location::current()) {
    const PlacedRule rule(kRule, place);
    world_.violations().judged(rule);
    if (!holds)
      world_.violations().report(world_.now(), rule,
                                 fmt::format("key 'repeat {}': {}", round_, otherwise));
  }

  void send_twice(const Statements& statements, bool closes, Then then) {
    api::Request request = hrana_request("", statements, closes);
    request.headers.emplace_back("idempotency-key", fmt::format("repeat {}", round_));
    request.headers.emplace_back("x-lockstep-options", "resume");
    send(request,
         [this, request, then = std::move(then)](const HranaReply&) { send(request, then); });
  }

  void send(api::Request request, Then then) {
    if (world_.now() >= until_) return;
    auto done = [self = shared_from_this(), then = std::move(then)](const Exchange& exchange) {
      // A node that is not open responds with plain text.
      then(exchange.fate == Fate::answered
               ? read_hrana_reply(exchange.response).value_or(HranaReply{})
               : HranaReply{});
    };
    world_.clients().send(rng_.below(world_.size()), std::move(request),
                          world_.swarm().client_timeout, std::move(done));
  }

  World& world_;
  const TimePoint until_;
  Rng rng_;
  bool has_table_ = false;
  std::int64_t round_ = 0;
};

}  // namespace

void start_repeating_client(World& world, TimePoint until) {
  std::make_shared<RepeatingClient>(world, until)->schedule();
}

}  // namespace lockstep::sim
