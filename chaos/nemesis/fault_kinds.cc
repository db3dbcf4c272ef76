// The kinds of faults that the nemesis plays.
#include <fmt/format.h>

#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"

namespace lockstep::chaos {

std::span<const Nemesis::Kind> Nemesis::kinds() {
  static constexpr Kind kKinds[] = {
      {"kill", "process", "SIGKILL a random node", [](Nemesis& n) { n.kill(n.any()); }},
      {"kill-leader", "process", "SIGKILL the leader",
       [](Nemesis& n) { n.kill(n.leader_or_any()); }},
      {"kill-all", "process", "SIGKILL all nodes at once", [](Nemesis& n) { n.kill_all(); }},
      {"crash-loop", "process", "kill a node repeatedly while it starts",
       [](Nemesis& n) { n.kill_again_and_again(n.leader_or_any()); }},
      {"kill-paused", "process", "pause a node, then kill it",
       [](Nemesis& n) { n.kill_frozen(n.leader_or_any()); }},
      {"kill-at-point", "clock", "SIGKILL a node just before or after a file sync",
       [](Nemesis& n) { n.crash_at_point("kill"); }},
      {"terminate", "process", "stop a node gracefully with SIGTERM",
       [](Nemesis& n) { n.terminate(n.leader_or_any()); }},
      {"pause", "process", "SIGSTOP a random node, then resume it",
       [](Nemesis& n) { n.freeze(n.any()); }},
      {"pause-leader", "process", "SIGSTOP the leader, then resume it",
       [](Nemesis& n) { n.freeze(n.leader_or_any()); }},
      {"cpu-throttle", "processor", "let a node run for only 2 ms in every 50",
       [](Nemesis& n) { n.starve(n.leader_or_any()); }},
      {"slow-clients", "process", "32 clients send byte by byte and read their responses late",
       [](Nemesis& n) { n.slow_clients(n.any()); }},
      {"aborted-requests", "process", "32 clients send an incomplete write and disconnect",
       [](Nemesis& n) { n.half_clients(n.any()); }},
      {"isolate", "net", "partition a random node from its peers, but not from clients",
       [](Nemesis& n) { n.cut(n.any(), "both", 2); }},
      {"isolate-leader", "net", "partition the leader from its peers, but not from clients",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "both", 2); }},
      {"isolate-all", "net", "partition every node from every other",
       [](Nemesis& n) { n.cut_all(); }},
      {"bridge", "net", "partition two nodes from each other; both still reach the third",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "both", 1); }},
      {"halves", "net spare", "add a fourth node, then partition two from two",
       [](Nemesis& n) { n.cut_four({{0, 2}, {0, 3}, {1, 2}, {1, 3}}); }},
      {"ring", "net spare", "add a fourth node, then let each reach only its two neighbors",
       [](Nemesis& n) { n.cut_four({{0, 2}, {1, 3}}); }},
      {"link-down", "cable", "take a node's network link down, also for clients",
       [](Nemesis& n) { n.unplug(n.leader_or_any()); }},
      {"partition-inbound", "net", "drop the Raft traffic to a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "deaf", 2); }},
      {"partition-outbound", "net", "drop the Raft traffic from a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "mute", 2); }},
      {"reset", "net", "reset the Raft connections to a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "reset", 2); }},
      {"packet-loss", "net", "drop 20% of the Raft packets to a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "loss", 2); }},
      {"lost-messages", "messages", "drop 25% of a node's messages",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "lost", 4); }},
      {"delayed-messages", "messages",
       "delay a node's messages by up to 60 ms, which reorders them",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "late", 1); }},
      {"duplicate-messages", "messages", "deliver 50% of a node's messages twice",
       [](Nemesis& n) { n.spoil_messages(n.any(), "doubled", 2); }},
      {"flipped-bits", "messages", "flip a bit in 5% of a node's messages",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "flipped", 20); }},
      {"slow-link", "messages", "limit a node's messages to 100 KB/s",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "slow", 1); }},
      {"held-message", "messages", "hold one message, sometimes across a leader change",
       [](Nemesis& n) { n.hold_message(); }},
      {"power", "disk", "cut a node's power, losing unsynced writes",
       [](Nemesis& n) { n.power(n.leader_or_any()); }},
      {"power-all", "disk", "cut the power of all nodes at once",
       [](Nemesis& n) { n.power_all(); }},
      {"power-at-point", "disk clock", "cut a node's power just before or after a file sync",
       [](Nemesis& n) { n.crash_at_point("power"); }},
      {"full-disk", "disk", "fill a node's disk",
       [](Nemesis& n) { n.fill_disk(n.leader_or_any()); }},
      {"failing-disk", "disk", "fail every disk write; the node must exit",
       [](Nemesis& n) { n.fail_disk(n.leader_or_any(), "fail"); }},
      {"read-only-disk", "disk", "make a node's file system read-only; the node must exit",
       [](Nemesis& n) { n.fail_disk(n.leader_or_any(), "read-only"); }},
      {"rolled-back-disk", "files log", "restart a follower with an older copy of its data",
       [](Nemesis& n) { n.roll_back(); }},
      {"bit-rot", "log", "flip bits in the database file of a stopped node",
       [](Nemesis& n) { n.rot(n.any()); }},
      {"lost-disk", "files", "wipe a node's data, remove the node and let it rejoin",
       [](Nemesis& n) { n.lose_disk(n.any()); }},
      {"remove", "process", "remove a running node from the cluster and let it rejoin",
       [](Nemesis& n) { n.remove(n.any()); }},
      {"add-node", "spare", "add a fourth node, then remove it",
       [](Nemesis& n) { n.add_fourth(); }},
      {"new-port", "files", "restart a node on a different Raft port",
       [](Nemesis& n) { n.move_port(n.leader_or_any()); }},
      {"rolling-restart", "process", "restart the nodes gracefully, one at a time",
       [](Nemesis& n) { n.restart_all(); }},
      {"rolling-upgrade", "binaries",
       "restart nodes one at a time on the other binary (--other-lockstepd)",
       [](Nemesis& n) { n.swap_binaries(); }},
      {"leader-transfer", "process", "transfer leadership to another node",
       [](Nemesis& n) { n.hand_over(); }},
      {"snapshot", "process", "take a snapshot and compact the log",
       [](Nemesis& n) { n.snapshot(n.any()); }},
      {"clock-step", "clock", "offset a node's wall clock by up to 7 minutes",
       [](Nemesis& n) { n.step_clock(n.leader_or_any()); }},
      {"clock-strobe", "clock", "make a node's wall clock jump back and forth",
       [](Nemesis& n) { n.strobe_clock(n.leader_or_any()); }},
      {"clock-rate", "clock", "run a node's clocks at 0.5 to 2 times normal speed",
       [](Nemesis& n) { n.bend_rate(n.leader_or_any()); }},
      {"clock-leap", "clock", "advance a node's clocks by up to 64 s, as after a suspend",
       [](Nemesis& n) { n.leap_clock(n.leader_or_any()); }},
      {"slow-disk", "clock", "delay each sync of the leader by up to 400 ms",
       [](Nemesis& n) { n.slow_disk(n.leader_or_any()); }},
      {"slow-disks", "clock", "delay each sync of every node by up to 400 ms",
       [](Nemesis& n) { n.slow_disks(); }},
  };
  return kKinds;
}

void Nemesis::kill(std::size_t node) {
  play(
      name_of(node), [&] { return ask(node, "kill"); }, [&] { return ask(node, "watch"); },
      [&] { return ask(node, "start"); });
}

void Nemesis::kill_all() {
  play(
      "all", [&] { return ask_all("kill"); }, [&] { return ask_all("watch"); },
      [&] { return ask_all("start"); });
}

void Nemesis::kill_again_and_again(std::size_t node) {
  int times = 0;
  const auto again = [&]() -> Result<std::string> {
    const auto lives = rng_.between(2, 5);
    for (std::uint64_t i = 0; i < lives; ++i, ++times) {
      TRY(ask(node, "kill"));
      TRY(ask(node, "start"));
      std::this_thread::sleep_for(milliseconds(rng_.between(1, 150)));
    }
    return ask(node, "kill");
  };
  play(
      name_of(node), again,
      [&]() -> Result<std::string> { return fmt::format("killed {} times", times + 1); },
      [&] { return ask(node, "start"); });
}

void Nemesis::kill_frozen(std::size_t node) {
  workload_.prefer(node);
  play(
      name_of(node), [&] { return ask(node, "stop"); }, [&] { return ask(node, "kill"); },
      [&] { return ask(node, "start"); });
}

void Nemesis::terminate(std::size_t node) {
  play(
      name_of(node), [&] { return end_well(node); }, [&] { return ask(node, "watch"); },
      [&] { return ask(node, "start"); });
}

Result<std::string> Nemesis::end_well(std::size_t node) {
  // No program can catch a signal in its first moments. Any answer shows that those are over.
  TRY(eventually(
      [&]() -> Result<std::string> {
        const auto asked =
            HttpClient(place_of(node)).ask(json_request("GET", "/readyz"), seconds(1));
        if (asked.fate != sim::Fate::answered)
          return fail(Errc::refused, "the node has not started yet");
        return "started";
      },
      kReadyPatience));
  const auto how = ask(node, "term");
  const std::string& words = how ? *how : how.error().text;
  if (how ? words != "exit code 0" : words.contains("did not exit in time"))
    add(verdict_, {Cause::node_ended,
                   "a node did not exit cleanly after SIGTERM\n" + name_of(node) + ": " + words});
  return how;
}

void Nemesis::freeze(std::size_t node) {
  workload_.prefer(node);
  play(
      name_of(node), [&] { return ask(node, "stop"); },
      [&]() -> Result<std::string> {
        if (get_page(cluster_.places()[node], "/status", milliseconds(100)))
          return fail(Errc::refused, "the paused node still responds");
        return "the node does not respond to clients";
      },
      [&] { return ask(node, "cont"); });
}

void Nemesis::cut(std::size_t node, const std::string& how, std::size_t others) {
  const auto& places = cluster_.places();
  std::string line = "cut " + how;
  for (std::size_t i = 1; i <= others; ++i)
    line += " " + places[(node + i) % places.size()].address;
  // Half of the clients stay with whoever may not know yet that it leads no more.
  workload_.prefer(node);
  play(
      name_of(node), [&] { return ask(node, line); },
      [&] { return counted(node, "hits", "packets blocked"); }, [&] { return ask(node, "mend"); });
}

void Nemesis::cut_all() {
  const auto& places = cluster_.places();
  play(
      "all",
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < places.size(); ++i) {
          std::string line = "cut both";
          for (std::size_t other = 0; other < places.size(); ++other)
            if (other != i) line += " " + places[other].address;
          TRY(ask(i, line));
        }
        return "all nodes are partitioned";
      },
      [&] { return counted(0, "hits", "packets blocked at " + name_of(0)); },
      [&] { return ask_all("mend"); });
}

void Nemesis::spoil_messages(std::size_t node, const std::string& fault, unsigned one_in) {
  play(
      name_of(node), [&] { return ask(node, fmt::format("message {} {}", fault, one_in)); },
      [&] { return counted(node, "messages " + fault, "messages affected"); },
      [&] { return ask(node, "release"); });
}

}  // namespace lockstep::chaos
