// The kinds of faults that the nemesis plays.
#include <fmt/format.h>

#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"

namespace lockstep::chaos {

std::span<const Nemesis::Kind> Nemesis::kinds() {
  static constexpr Kind kKinds[] = {
      {"kill", "process", "SIGKILL a random node", [](Nemesis& n) { n.kill(n.any()); }},
      {"kill_leader", "process", "SIGKILL the leader",
       [](Nemesis& n) { n.kill(n.leader_or_any()); }},
      {"kill_all", "process", "SIGKILL all nodes at once", [](Nemesis& n) { n.kill_all(); }},
      {"crash_loop", "process", "kill a node repeatedly while it starts",
       [](Nemesis& n) { n.kill_again_and_again(n.leader_or_any()); }},
      {"kill_paused", "process", "pause a node, then kill it",
       [](Nemesis& n) { n.kill_frozen(n.leader_or_any()); }},
      {"crash_in_io", "clock", "SIGKILL a node just before or after a file sync",
       [](Nemesis& n) { n.crash_at_point("kill"); }},
      {"stop", "process", "stop a node gracefully with SIGTERM",
       [](Nemesis& n) { n.terminate(n.leader_or_any()); }},
      {"pause", "process", "SIGSTOP a random node, then resume it",
       [](Nemesis& n) { n.freeze(n.any()); }},
      {"pause_leader", "process", "SIGSTOP the leader, then resume it",
       [](Nemesis& n) { n.freeze(n.leader_or_any()); }},
      {"cpu_throttle", "processor", "let a node run for only 2 ms in every 50",
       [](Nemesis& n) { n.starve(n.leader_or_any()); }},
      {"slow_clients", "process", "32 clients send byte by byte and read their responses late",
       [](Nemesis& n) { n.slow_clients(n.any()); }},
      {"aborted_requests", "process", "32 clients send an incomplete write and disconnect",
       [](Nemesis& n) { n.half_clients(n.any()); }},
      {"partition", "net", "partition a random node from its peers, but not from clients",
       [](Nemesis& n) { n.cut(n.any(), "both", 2); }},
      {"partition_leader", "net", "partition the leader from its peers, but not from clients",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "both", 2); }},
      {"partition_all", "net", "partition every node from every other",
       [](Nemesis& n) { n.cut_all(); }},
      {"partition_bridge", "net", "partition two nodes from each other; both still reach the third",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "both", 1); }},
      {"partition_halves", "net spare", "add a fourth node, then partition two from two",
       [](Nemesis& n) { n.cut_four({{0, 2}, {0, 3}, {1, 2}, {1, 3}}); }},
      {"partition_ring", "net spare",
       "add a fourth node, then let each reach only its two neighbors",
       [](Nemesis& n) { n.cut_four({{0, 2}, {1, 3}}); }},
      {"link_down", "cable", "take a node's network link down, also for clients",
       [](Nemesis& n) { n.unplug(n.leader_or_any()); }},
      {"block_inbound", "net", "drop the Raft traffic to a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "deaf", 2); }},
      {"block_outbound", "net", "drop the Raft traffic from a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "mute", 2); }},
      {"reset_connections", "net", "reset the Raft connections to a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "reset", 2); }},
      {"packet_loss", "net", "drop 20% of the Raft packets to a node",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "loss", 2); }},
      {"drop_messages", "messages", "drop 25% of a node's messages",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "lost", 4); }},
      {"delay_messages", "messages", "delay a node's messages by up to 60 ms, which reorders them",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "late", 1); }},
      {"duplicate_messages", "messages", "deliver 50% of a node's messages twice",
       [](Nemesis& n) { n.spoil_messages(n.any(), "doubled", 2); }},
      {"corrupt_messages", "messages", "flip a bit in 5% of a node's messages",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "flipped", 20); }},
      {"slow_link", "messages", "limit a node's messages to 100 KB/s",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "slow", 1); }},
      {"hold_messages", "messages", "hold one message, sometimes across a leader change",
       [](Nemesis& n) { n.hold_message(); }},
      {"power_loss", "disk", "cut a node's power, losing unsynced writes",
       [](Nemesis& n) { n.power(n.leader_or_any()); }},
      {"power_loss_all", "disk", "cut the power of all nodes at once",
       [](Nemesis& n) { n.power_all(); }},
      {"power_loss_in_io", "disk clock", "cut a node's power just before or after a file sync",
       [](Nemesis& n) { n.crash_at_point("power"); }},
      {"disk_full", "disk", "fill a node's disk",
       [](Nemesis& n) { n.fill_disk(n.leader_or_any()); }},
      {"fail_writes", "disk", "fail every disk write; the node must exit",
       [](Nemesis& n) { n.fail_disk(n.leader_or_any(), "fail"); }},
      {"read_only_disk", "disk", "make a node's file system read-only; the node must exit",
       [](Nemesis& n) { n.fail_disk(n.leader_or_any(), "read-only"); }},
      {"restore_disk", "files log", "restart a follower with an older copy of its data",
       [](Nemesis& n) { n.roll_back(); }},
      {"corrupt", "log", "flip bits in the database file of a stopped node",
       [](Nemesis& n) { n.rot(n.any()); }},
      {"corrupt_file", "files log",
       "flip a bit in any file of a node, or truncate it, while the others are killed",
       [](Nemesis& n) { n.damage_file(n.any()); }},
      {"lose_disk", "files", "wipe a node's data, remove the node and let it rejoin",
       [](Nemesis& n) { n.lose_disk(n.any()); }},
      {"remove_member", "process", "remove a running node from the cluster and let it rejoin",
       [](Nemesis& n) { n.remove(n.any()); }},
      {"add_member", "spare", "add a fourth node, then remove it",
       [](Nemesis& n) { n.add_fourth(); }},
      {"change_address", "files", "restart a node on a different Raft port",
       [](Nemesis& n) { n.move_port(n.leader_or_any()); }},
      {"rolling_restart", "process", "restart the nodes gracefully, one at a time",
       [](Nemesis& n) { n.restart_all(); }},
      {"swap_binary", "binaries",
       "restart nodes one at a time on the other binary (--other-lockstepd)",
       [](Nemesis& n) { n.swap_binaries(); }},
      {"transfer_leadership", "process", "transfer leadership to another node",
       [](Nemesis& n) { n.hand_over(); }},
      {"snapshot", "process", "take a snapshot and compact the log",
       [](Nemesis& n) { n.snapshot(n.any()); }},
      {"wall_clock_jump", "clock", "offset a node's wall clock by up to 7 minutes",
       [](Nemesis& n) { n.step_clock(n.leader_or_any()); }},
      {"clock_strobe", "clock", "make a node's wall clock jump back and forth",
       [](Nemesis& n) { n.strobe_clock(n.leader_or_any()); }},
      {"clock_drift", "clock", "run a node's clocks at 0.5 to 2 times normal speed",
       [](Nemesis& n) { n.bend_rate(n.leader_or_any()); }},
      {"clock_jump", "clock", "advance a node's clocks by up to 64 s, as after a suspend",
       [](Nemesis& n) { n.leap_clock(n.leader_or_any()); }},
      {"slow_disk", "clock", "delay each sync of the leader by up to 400 ms",
       [](Nemesis& n) { n.slow_disk(n.leader_or_any()); }},
      {"slow_disk_all", "clock", "delay each sync of every node by up to 400 ms",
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
