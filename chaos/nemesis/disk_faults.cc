// Faults of disks, and crashes at the moments at which a node relies on its disk.
#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/log_fragments.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/shim/bend.h"

namespace lockstep::chaos {

void Nemesis::power(std::size_t node) {
  play(
      name_of(node), [&] { return ask(node, "power"); },
      [&]() -> Result<std::string> { return "an unsynced test write was lost"; },
      [&] { return ask(node, "start"); });
}

void Nemesis::power_all() {
  play(
      "all", [&] { return ask_all("power"); },
      [&]() -> Result<std::string> { return "an unsynced test write was lost on every disk"; },
      [&] { return ask_all("start"); });
}

void Nemesis::fill_disk(std::size_t node) {
  play(
      name_of(node), [&] { return ask(node, "fill"); },
      [&]() -> Result<std::string> { return "a test write failed for lack of space"; },
      [&] { return ask(node, "room"); });
}

void Nemesis::fail_disk(std::size_t node, const std::string& line) {
  play(
      name_of(node),
      [&]() -> Result<std::string> {
        const auto how = ask(node, line);
        const std::string& words = how ? *how : how.error().text;
        // Whatever else it does: it took what it could not keep.
        if (how ? words != "exit code 1" : words.contains("kept running on a failed disk"))
          add(verdict_,
              {Cause::node_ended, "a node did not exit with code 1 after its disk failed\n" +
                                      name_of(node) + ": " + words});
        return how;
      },
      [&]() -> Result<std::string> { return "the node exited"; },
      [&] { return ask(node, "start"); });
}

void Nemesis::rot(std::size_t node) {
  // Only a minority may be damaged, and those that mend it have to be there.
  if (!can_spare_one()) return;
  std::string before;
  whole_ = play(
      name_of(node),
      [&]() -> Result<std::string> {
        TRY_ASSIGN(before, ask(node, std::string("said ") + kLogCorruption));
        // Nobody reads a page of the database while the write-ahead file has a newer one.
        (void)order(place_of(node), json_request("POST", "/snapshot"), seconds(3));
        TRY(ask(node, "kill"));
        TRY_ASSIGN(const std::string what,
                   ask(node, "rot " + std::to_string(rng_.below(1u << 15))));
        TRY(ask(node, "start"));
        return what;
      },
      [&] {
        // A backup reads the pages that no client does. Damage that stayed hidden would meet the
        // next node's.
        if (await_ready(place_of(node), kReadyPatience))
          (void)get_page(place_of(node), "/db/backup?noleader", seconds(3));
        return await_line(node, kLogCorruption, before);
      },
      [&]() -> Result<std::string> {
        if (!await_ready())
          return fail(Errc::refused, "the node did not become ready after the corruption");
        return "ready";
      });
}

// The damaged node first restarts with only a node that lacks the newest writes. If it voted then,
// the writes would be lost.
void Nemesis::damage_file(std::size_t node) {
  constexpr Duration kElectionTime = seconds(3);
  if (!can_spare_one()) return;
  const std::size_t lagging = rng_.chance(1, 2) ? next_to(node) : next_to(next_to(node));
  whole_ = play(
      name_of(node),
      [&]() -> Result<std::string> {
        TRY(ask(lagging, "kill"));
        TRY(eventually([&] { return commit_nothing(place_of(node)); }, kReadyPatience));
        // Clients get time for writes of their own.
        std::this_thread::sleep_for(milliseconds(200));
        for (std::size_t i = 0; i < cluster_.places().size(); ++i)
          if (ask(i, "watch") == "running") TRY(ask(i, "kill"));
        TRY_ASSIGN(const std::string what, ask(node, "damage " + std::to_string(rng_.next())));
        for (const std::size_t each : {node, lagging}) TRY(ask(each, "start"));
        return what;
      },
      [&]() -> Result<std::string> {
        const auto elected = [this]() -> Result<std::string> {
          if (!leader()) return fail(Errc::refused, "no leader");
          return "the damaged and the lagging node elected a leader";
        };
        return eventually(elected, kElectionTime)
            .value_or("the damaged and the lagging node elected no leader");
      },
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < cluster_.places().size(); ++i)
          if (i != node) TRY(ask(i, "heal"));
        return repair_or_replace(node);
      });
}

Result<std::string> Nemesis::repair_or_replace(std::size_t node) {
  const auto served_or_exited = [&]() -> Result<std::string> {
    TRY_ASSIGN(const std::string exit, ask(node, "fell"));
    // A backup reads every page, so that no damage stays hidden until another node's turn.
    if (exit != "no" || (get_page(place_of(node), "/readyz?sync") &&
                         get_page(place_of(node), "/db/backup?noleader", seconds(10))))
      return exit;
    return fail(Errc::refused, name_of(node) + " neither serves nor exits after the damage");
  };
  TRY_ASSIGN(const std::string exit, eventually(served_or_exited, kReadyPatience));
  if (exit != "no") {
    if (exit != "exit code 1")
      add(verdict_, {Cause::node_ended, "a node did not exit with code 1 on a damaged file\n" +
                                            name_of(node) + ": " + exit});
    TRY(ask(node, "wipe"));
    TRY(remove_member(name_of(node), next_to(node)));
    TRY(ask(node, "start"));
  }
  TRY(await_voters(cluster_.places().size()));
  return exit == "no" ? "the node serves again" : "the node refused to start and was replaced";
}

// Raft keeps no promise that only the forgetful node knew of. So the two others commit something
// without it first: then both hold all that it acknowledged, and are past the terms it voted in.
void Nemesis::roll_back() {
  constexpr int kSettlingCommits = 10;
  const std::string noticed = kLogRegression;
  const std::size_t nodes = cluster_.places().size();
  if (!can_spare_one()) return;
  const std::size_t leads = leader_or_any();
  const std::size_t node = next_to(leads);
  const auto commit = [&] { return eventually([&] { return commit_nothing(place_of(leads)); }); };
  std::string before;
  whole_ = play(
      name_of(node),
      [&]() -> Result<std::string> {
        TRY_ASSIGN(before, ask(leads, "said " + noticed));
        for (const char* line : {"kill", "copy", "start"}) TRY(ask(node, line));
        // Something to forget.
        TRY(await_voters(nodes));
        TRY(commit());
        TRY(await_voters(nodes));
        TRY(ask(node, "kill"));
        TRY(commit());
        TRY_ASSIGN(const std::string told, ask(node, "roll-back"));
        TRY(ask(node, "start"));
        return told;
      },
      [&] { return await_line(leads, noticed, before); },
      [&]() -> Result<std::string> {
        TRY(ask(node, "heal"));
        // It takes itself for a voter until it hears that it was set aside, which the leader does a
        // few commits after it has noticed. Another disk lost meanwhile would be the second of
        // three.
        for (int i = 0; i < kSettlingCommits; ++i) {
          TRY(commit());
          TRY(await_voters(nodes));
          std::this_thread::sleep_for(milliseconds(100));
        }
        return await_voters(nodes);
      });
}

void Nemesis::crash_at_point(const std::string& line) {
  if (!await_ready()) return;
  const std::size_t node = rng_.chance(1, 2) ? leader_or_any() : any();
  const std::string point(kCrashPoints[rng_.below(kCrashPoints.size())].name);
  // Clients bring it to its log; to the other files an election does, or a snapshot.
  const auto lure = [&] {
    auto there = ask(node, "trapped");
    if (there || point.starts_with("log")) return there;
    const bool votes = point.starts_with("vote");
    (void)order(place_of(votes ? leader_or_any() : node),
                json_request("POST", votes ? "/leader" : "/snapshot"), milliseconds(100));
    return there;
  };
  play(
      name_of(node), [&] { return ask(node, "trap " + point); },
      [&]() -> Result<std::string> {
        TRY_ASSIGN(const std::string there, eventually(lure));
        TRY_ASSIGN(const std::string end, ask(node, line));
        return there + "; " + end;
      },
      [&] { return ask(node, "untrap"); });
}

}  // namespace lockstep::chaos
