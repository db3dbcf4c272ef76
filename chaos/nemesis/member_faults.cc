// Faults of membership, and what operators do to a cluster that is in use.
#include <fmt/format.h>

#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kRemovalPatience = seconds(20);
constexpr int kPortsOn = 10;  // where a node goes that moves

}  // namespace

// A cluster that has just lost its leader refuses for a moment.
Result<std::string> Nemesis::remove_member(const std::string& id, std::size_t asked) {
  const auto request = json_request("DELETE", "/remove", fmt::format(R"({{"id":"{}"}})", id));
  return eventually([&] { return order(place_of(asked), request, seconds(5)); }, kRemovalPatience);
}

void Nemesis::lose_disk(std::size_t node) {
  if (!can_spare_one()) return;
  whole_ = play(
      name_of(node),
      [&]() -> Result<std::string> {
        TRY(ask(node, "kill"));
        return ask(node, "wipe");
      },
      [&] { return remove_member(name_of(node), next_to(node)); },
      [&]() -> Result<std::string> {
        TRY(ask(node, "start"));
        return await_voters(cluster_.places().size());
      });
}

void Nemesis::remove(std::size_t node) {
  if (!can_spare_one()) return;
  // Half of the clients go on asking who is a member no more.
  workload_.prefer(node);
  whole_ = play(
      name_of(node), [&] { return remove_member(name_of(node), next_to(node)); },
      [&]() -> Result<std::string> {
        // It is told at the next heartbeat, or when it asks.
        for (int i = 0; i < 100; ++i) {
          const auto removed = get_page(cluster_.places()[node], "/status?key=store.removed");
          if (removed && removed->contains("true")) return "the node's /status reports its removal";
          std::this_thread::sleep_for(milliseconds(50));
        }
        return fail(Errc::refused, "the node's /status does not report its removal");
      },
      [&]() -> Result<std::string> {
        TRY(end_well(node));
        TRY(ask(node, "start"));
        return await_voters(cluster_.places().size());
      });
}

void Nemesis::add_fourth() {
  if (!can_spare_one()) return;
  const Place& fourth = *cluster_.spare();
  const std::size_t number = cluster_.places().size();
  whole_ = play(
      fourth.name, [&] { return cluster_.ask(number, "start"); },
      [&]() -> Result<std::string> {
        if (!await_ready(fourth, kReadyPatience))
          return fail(Errc::refused, "the new node did not join in time");
        return "the new node joined and is ready";
      },
      [&] { return dismiss_fourth(); });
}

// A stopped node that is still a member would make the next lost disk cost the quorum.
Result<std::string> Nemesis::dismiss_fourth() {
  const std::string& id = cluster_.spare()->name;
  const std::size_t asked = any();
  TRY(remove_member(id, asked));
  TRY_ASSIGN(const std::string healed, cluster_.ask(cluster_.places().size(), "heal"));
  // The list of a follower may lag.
  const auto is_gone = [&]() -> Result<std::string> {
    const auto members = get_page(place_of(asked), "/status?key=store.nodes");
    if (members && members->contains(fmt::format(R"("id":"{}")", id)))
      return fail(Errc::refused, id + " is a member although its removal succeeded");
    return healed;
  };
  auto gone = eventually(is_gone, kRemovalPatience);
  if (!gone) add(verdict_, {Cause::impossible_answer, "invalid response\n" + gone.error().text});
  return gone;
}

void Nemesis::move_port(std::size_t node) {
  if (!await_ready()) return;
  const int port = cluster_.places()[node].raft_port + kPortsOn;
  const auto restart = [&](int to) -> Result<std::string> {
    TRY(ask(node, fmt::format("move {}", to)));
    TRY(end_well(node));
    return ask(node, "start");
  };
  play(
      name_of(node), [&] { return restart(port); },
      [&]() -> Result<std::string> {
        if (!await_ready())
          return fail(Errc::refused, "the cluster did not become ready with the new port");
        const auto raft = get_page(cluster_.places()[node], "/status?key=store.addr");
        if (!raft || !raft->contains(std::to_string(port)))
          return fail(Errc::refused, "the node does not report the new port");
        return "ready at " + *raft;
      },
      [&]() -> Result<std::string> {
        TRY(restart(0));
        if (!await_ready())
          return fail(Errc::refused, "the cluster did not become ready with the original port");
        return "ready on the original port";
      });
}

void Nemesis::restart_all() {
  if (!await_ready()) return;
  std::string told;
  play(
      "all",
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < cluster_.places().size(); ++i) {
          TRY(end_well(i));
          TRY_ASSIGN(const std::string pid, ask(i, "start"));
          told += (told.empty() ? "" : "; ") + name_of(i) + ": " + pid;
          if (!await_ready())
            return fail(Errc::refused,
                        name_of(i) + " was restarted, but the cluster did not become ready");
        }
        return told;
      },
      []() -> Result<std::string> { return "each node exited cleanly and became ready again"; },
      []() -> Result<std::string> { return "nothing to heal"; });
}

// Each node keeps its new binary, so the faults that follow meet a mixed cluster, and a later swap
// is a downgrade.
void Nemesis::swap_binaries() {
  if (!await_ready()) return;
  const std::size_t nodes = cluster_.places().size();
  const std::size_t first = any();
  const std::size_t count = rng_.between(1, nodes);
  std::string swapped;
  play(
      count == 1 ? name_of(first) : "all",
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < count; ++i) {
          const std::size_t node = (first + i) % nodes;
          // After a kill, the new binary has to recover the log of the old one.
          TRY(rng_.chance(1, 3) ? ask(node, "kill") : end_well(node));
          TRY_ASSIGN(const std::string program, ask(node, "swap"));
          TRY(ask(node, "start"));
          swapped += (swapped.empty() ? "" : "; ") + name_of(node) + " runs " + program;
          if (!await_ready())
            return fail(Errc::refused, swapped + ", but the cluster did not become ready");
        }
        return swapped;
      },
      [&]() -> Result<std::string> {
        std::string versions;
        for (std::size_t i = 0; i < nodes; ++i) {
          const auto words =
              words_of(get_page(place_of(i), "/status?key=store.sqlite3.version").value_or(""));
          if (words.empty()) return fail(Errc::refused, name_of(i) + " does not respond");
          versions += (i == 0 ? "" : "; ") + name_of(i) + " has SQLite " + words.front();
        }
        return versions;
      },
      []() -> Result<std::string> { return "nothing to heal"; });
}

Result<std::string> Nemesis::ask_to_hand_over(std::size_t node) {
  return order(place_of(node), json_request("POST", "/leader?wait"), seconds(3));
}

void Nemesis::hand_over() {
  if (!await_ready()) return;
  const auto before = leader();
  const std::size_t node = before.value_or(0);
  play(
      name_of(node), [&] { return ask_to_hand_over(node); },
      [&]() -> Result<std::string> {
        const auto after = leader();
        if (!after || after == before) return fail(Errc::refused, "no other node became leader");
        return name_of(*after) + " is the new leader";
      },
      []() -> Result<std::string> { return "nothing to heal"; });
}

void Nemesis::snapshot(std::size_t node) {
  if (!await_ready()) return;
  play(
      name_of(node),
      [&] {
        return order(cluster_.places()[node], json_request("POST", "/snapshot?trailing_logs=1"),
                     seconds(5));
      },
      []() -> Result<std::string> { return "the snapshot request succeeded"; },
      []() -> Result<std::string> { return "nothing to heal"; });
}

}  // namespace lockstep::chaos
