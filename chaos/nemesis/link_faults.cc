// Faults between nodes that take more than one line to one agent.
#include <fmt/format.h>

#include <array>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"
#include "client/socket.h"

namespace lockstep::chaos {

// Of three nodes, halves would be `isolate` and a ring no cut at all.
void Nemesis::cut_four(const std::vector<std::pair<std::size_t, std::size_t>>& apart) {
  constexpr std::size_t kSeats = 4;
  if (!can_spare_one()) return;
  const std::size_t first = rng_.below(kSeats);
  std::array<std::string, kSeats> others;
  std::string told = "partitioned pairs:";
  for (const auto& [one, other] : apart) {
    const std::size_t node = (first + one) % kSeats;
    const Place& far = place_of((first + other) % kSeats);
    others[node] += " " + far.address;
    told += fmt::format(" {}/{}", name_of(node), far.name);
  }
  const auto packets = [&]() -> Result<std::string> {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < kSeats; ++i) {
      if (others[i].empty()) continue;
      TRY_ASSIGN(const std::string hits, ask(i, "hits"));
      sum += std::stoull(hits);
    }
    if (sum == 0) return fail(Errc::refused, "no packets blocked");
    return fmt::format("{} packets blocked", sum);
  };
  whole_ = play(
      "all",
      [&]() -> Result<std::string> {
        TRY(cluster_.ask(kSeats - 1, "start"));
        TRY(await_voters(kSeats));
        for (std::size_t i = 0; i < kSeats; ++i)
          if (!others[i].empty()) TRY(ask(i, "cut both" + others[i]));
        return told;
      },
      [&] { return eventually(packets); },
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < kSeats; ++i) TRY(ask(i, "mend"));
        return dismiss_fourth();
      });
}

void Nemesis::unplug(std::size_t node) {
  if (!await_ready()) return;
  const Place& place = place_of(node);
  const auto connect = [&place]() -> Status {
    TRY(client::connect_to({place.address, place.http_port}, {.silence = milliseconds(100)}));
    return {};
  };
  play(
      place.name, [&] { return ask(node, "unplug"); },
      [&]() -> Result<std::string> {
        const Status reached = connect();
        if (reached) return fail(Errc::refused, "clients can still connect to the node");
        return reached.error().text;
      },
      [&]() -> Result<std::string> {
        TRY_ASSIGN(const std::string told, ask(node, "plug"));
        return eventually(
            [&]() -> Result<std::string> {
              TRY(connect());
              return told + ", and clients can connect again";
            },
            kReadyPatience);
      });
}

void Nemesis::hold_message() {
  struct Choice {
    const char* type;
    bool of_leader;
    bool in_log;  // it has a term and an index
  };
  constexpr std::array<Choice, 6> kChoices{{{"append", true, true},
                                            {"append-reply", false, true},
                                            {"forward", false, false},
                                            {"forward-reply", true, false},
                                            {"read", false, false},
                                            {"read-reply", true, false}}};
  if (!await_voters(cluster_.places().size())) return;
  const Choice& choice = kChoices[rng_.below(kChoices.size())];
  const std::size_t leads = leader_or_any();
  const std::size_t node = choice.of_leader ? leads : next_to(leads);
  workload_.prefer(next_to(leads));
  play(
      name_of(node),
      [&]() -> Result<std::string> {
        std::string where = "0 0";
        if (choice.in_log) {
          TRY_ASSIGN(const std::string term, raft_fact(leads, "term"));
          TRY_ASSIGN(const std::string last, raft_fact(leads, "last_log_index"));
          where = fmt::format("{} {}", term, std::stoull(last) + rng_.between(1, 5));
        }
        return ask(node, fmt::format("pick held {} {} {}", choice.type, where, rng_.between(1, 3)));
      },
      [&] { return eventually([&] { return ask(node, "picked"); }); },
      [&] {
        // It does most harm in a later term.
        if (rng_.chance(1, 2)) (void)ask_to_hand_over(leads);
        return ask(node, "release");
      });
}

}  // namespace lockstep::chaos
