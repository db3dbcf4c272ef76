// Tests the choice of the next client, the naming of clients, and the text and shrinking of orders.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "sim/apptest/app/clients/order_shrinker.h"
#include "sim/apptest/app/schedule/client_names.h"
#include "sim/apptest/app/schedule/strategy.h"

namespace lockstep::sim {
namespace THIS_FILE {

using Script = std::vector<std::string>;
using Clients = std::vector<ClientId>;

RequestRecord request_of(ClientId client, const std::string& sql) {
  RequestRecord request = describe_request(
      {.method = "POST", .target = "/db/request", .headers = {}, .body = "[\"" + sql + "\"]"});
  request.client = client;
  return request;
}

// Runs the scripts, of which the first is client 1's, against a database that accepts everything.
Clients play(Strategy strategy, const std::vector<Script>& scripts) {
  Clients order;
  while (true) {
    std::vector<RequestRecord> requests;
    for (ClientId client = 1; client <= scripts.size(); ++client)
      if (const auto done = static_cast<std::size_t>(std::ranges::count(order, client));
          done < scripts[client - 1].size())
        requests.push_back(request_of(client, scripts[client - 1][done]));
    if (requests.empty()) return order;
    std::vector<const RequestRecord*> held;
    held.reserve(requests.size());
    for (const RequestRecord& request : requests) held.push_back(&request);
    order.push_back(strategy.choose(held));
    RequestRecord& chosen = *std::ranges::find(requests, order.back(), &RequestRecord::client);
    strategy.note_start(chosen);
    chosen.outcome = check::Outcome::ok;
    chosen.published = chosen.access.writes;
    strategy.note_finish(chosen);
  }
}

TEST(Strategy, a_seed_repeats_and_seeds_reach_every_order) {
  const std::vector<Script> scripts(2, {"SELECT n FROM t", "UPDATE t SET n = 1"});
  std::set<Clients> orders;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const Clients order = play(Strategy(seed), scripts);
    EXPECT_EQ(order, play(Strategy(seed), scripts));
    orders.insert(order);
  }
  EXPECT_EQ(orders.size(), 6U);
}

TEST(Strategy, conflicts_find_a_narrow_race_that_uniform_choices_miss) {
  Script slow(20, "INSERT INTO other VALUES (1)");
  slow.emplace_back("UPDATE t SET n = 2");
  const auto races = [&slow](Strategy::Method method) {
    unsigned count = 0;
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
      const Clients order =
          play(Strategy(seed, method), {{"SELECT n FROM t", "UPDATE t SET n = 1"}, slow});
      count += order.back() == 1 && order[order.size() - 2] == 2 ? 1 : 0;
    }
    return count;
  };
  EXPECT_EQ(races(Strategy::Method::uniform), 0U);
  EXPECT_GE(races(Strategy::Method::conflicts), 10U);
}

TEST(Strategy, no_client_starves) {
  const Script busy(200, "INSERT INTO t VALUES (1)");
  const Clients order = play(Strategy(1, Strategy::Method::serial), {busy, {"SELECT 1"}});
  EXPECT_EQ(std::ranges::find(order, 2U) - order.begin(), kPassedOverMax);
}

TEST(Strategy, a_client_that_stood_still_in_real_time_goes_after_one_that_paused_later) {
  Strategy strategy(1, Strategy::Method::serial);
  strategy.demote(1, true);
  strategy.demote(2, false);
  const RequestRecord holder = request_of(1, "UPDATE t SET n = 1");
  const RequestRecord contender = request_of(2, "UPDATE lease SET owner = 2");
  EXPECT_EQ(strategy.choose(std::array{&holder, &contender}), 2U);
}

TEST(Strategy, a_client_that_polls_yields) {
  EXPECT_EQ(play(Strategy(1, Strategy::Method::serial),
                 {Script(3, "SELECT done FROM t"), {"UPDATE t SET done = 1"}}),
            (Clients{1, 2, 1, 1}));
}

TEST(Strategy, a_held_response_waits_for_a_change_of_its_table) {
  unsigned holds = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Strategy strategy(seed);
    const auto finish = [&strategy](RequestRecord request) {
      strategy.note_start(request);
      request.outcome = check::Outcome::ok;
      request.published = request.access.writes;
      strategy.note_finish(request);
      return request;
    };
    const RequestRecord read = finish(request_of(1, "SELECT n FROM t"));
    if (!strategy.holds_response(read)) continue;
    ++holds;
    strategy.note_hold(read);
    for (const char* sql : {"UPDATE other SET n = 1", "UPDATE t SET n = 1"}) {
      const RequestRecord write = request_of(2, sql);
      EXPECT_EQ(strategy.choose(std::array{&read, &write}), 2U) << seed;
    }
    EXPECT_FALSE(strategy.holds_response(finish(request_of(2, "UPDATE t SET n = 1"))));
  }
  EXPECT_GE(holds, 5U);
  EXPECT_LE(holds, 20U);
}

// Returns the clients of requests that arrive together, each on a new connection.
Clients assign(ClientNames& names, const Script& texts) {
  static std::uint64_t connections = 0;
  std::vector<RequestRecord> requests;
  requests.reserve(texts.size());
  std::vector<Arrival> arrivals;
  for (const std::string& sql : texts)
    arrivals.push_back({.request = &requests.emplace_back(request_of(0, sql)),
                        .connection = ++connections,
                        .text = sql});
  names.assign(arrivals);
  Clients clients;
  for (const RequestRecord& request : requests) clients.push_back(request.client);
  return clients;
}

TEST(ClientNames, new_clients_are_numbered_by_content_and_not_by_arrival) {
  ClientNames first;
  ClientNames second;
  EXPECT_EQ(assign(first, {"SELECT 1", "SELECT 2", "SELECT 3"}), (Clients{1, 2, 3}));
  EXPECT_EQ(assign(second, {"SELECT 3", "SELECT 1", "SELECT 2"}), (Clients{3, 1, 2}));
  EXPECT_EQ(second.largest_tie(), 1U);
}

TEST(ClientNames, identical_first_requests_are_a_tie_that_can_be_permuted) {
  ClientNames names(1);
  EXPECT_EQ(assign(names, {"SELECT 1", "SELECT 1"}), (Clients{2, 1}));
  EXPECT_EQ(names.largest_tie(), 2U);
}

TEST(ClientNames, a_client_that_was_left_asleep_is_known_by_its_connection) {
  ClientNames names;
  const auto client_on = [&names](std::uint64_t connection) {
    RequestRecord request = request_of(0, "SELECT 1");
    names.assign({{.request = &request, .connection = connection}});
    return request.client;
  };
  ASSERT_EQ(client_on(10), 1U);
  ASSERT_EQ(client_on(20), 2U);
  names.release(1, false);
  names.leave_asleep();
  names.release(2, false);
  EXPECT_EQ(client_on(10), 1U);
}

TEST(ClientNames, the_request_after_a_response_is_the_same_clients) {
  ClientNames names;
  assign(names, {"SELECT 1", "SELECT 2"});
  names.release(1, false);
  names.stop_expecting();
  names.release(2, false);
  EXPECT_EQ(assign(names, {"SELECT 1"}), Clients{2});
}

TEST(ClientNames, a_late_retry_returns_to_its_client) {
  ClientNames names;
  assign(names, {"SELECT 1", "SELECT 2"});
  names.release(2, true);
  names.stop_expecting();
  names.release(1, false);
  EXPECT_EQ(assign(names, {"SELECT 2", "SELECT 9"}), (Clients{2, 1}));
}

TEST(Order, its_text_reads_back_and_bad_text_is_refused) {
  for (const char* text : {"1x3,2,1x2", "serial", "12", "1x2,1h,2,1d"})
    EXPECT_EQ(order_text(parse_order(text).value().order), text);
  for (const char* text :
       {"", "0", "1,", "1x", "1x0", "x2", "-1", "h", "1hd", "1x2h", "1x20000,2", "99999999999"})
    EXPECT_FALSE(parse_order(text)) << text;
}

TEST(Order, shrinks_to_the_switches_that_a_lost_update_needs) {
  // Three clients read and write five times each. Returns the real order if an update is lost.
  const auto run = [](Order wanted) -> std::optional<Order> {
    const ClientId last = wanted.empty() ? 1 : wanted.back().client;
    for (const ClientId client : {last, 1U, 2U, 3U}) wanted.insert(wanted.end(), 10, Turn{client});
    std::array<int, 4> requests{};
    std::array<int, 4> seen{};
    int counter = 0;
    Order real;
    for (const auto [client, kind] : wanted) {
      if (requests.at(client) == 10) continue;
      if (requests.at(client)++ % 2 == 0)
        seen.at(client) = counter;
      else
        counter = seen.at(client) + 1;
      real.push_back({client});
    }
    return counter < 15 ? std::optional(real) : std::nullopt;
  };
  Order best;
  for (ClientId i = 0; i < 30; ++i) best.push_back({i % 3 + 1});
  const Order shrunk = shrink_order(best, [&](const Order& order) -> std::optional<Order> {
    const auto real = run(order);
    if (!real || count_switches(*real) >= count_switches(best)) return std::nullopt;
    return best = *real;
  });
  EXPECT_EQ(count_switches(shrunk), 3U) << order_text(shrunk);
  EXPECT_TRUE(run(shrunk));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
