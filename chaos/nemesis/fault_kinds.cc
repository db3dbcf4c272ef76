// The kinds of faults that the nemesis plays.
#include <fmt/format.h>

#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"

namespace lockstep::chaos {

std::span<const Nemesis::Kind> Nemesis::kinds() {
  static constexpr Kind kKinds[] = {
      {"kill", "process", "kill -9 of a node", [](Nemesis& n) { n.kill(n.any()); }},
      {"kill-leader", "process", "kill -9 of whoever leads",
       [](Nemesis& n) { n.kill(n.leader_or_any()); }},
      {"kill-all", "process", "kill -9 of all nodes at once", [](Nemesis& n) { n.kill_all(); }},
      {"crash-loop", "process", "a node is killed again as soon as it is there",
       [](Nemesis& n) { n.kill_again_and_again(n.leader_or_any()); }},
      {"kill-frozen", "process", "a node stands still for a while and never goes on",
       [](Nemesis& n) { n.kill_frozen(n.leader_or_any()); }},
      {"kill-at-point", "clock", "kill -9 just before or after the sync of a certain file",
       [](Nemesis& n) { n.crash_at_point("kill"); }},
      {"terminate", "process", "a node is told to end, as for an upgrade",
       [](Nemesis& n) { n.terminate(n.leader_or_any()); }},
      {"freeze", "process", "a node stands still (SIGSTOP) and goes on",
       [](Nemesis& n) { n.freeze(n.any()); }},
      {"freeze-leader", "process", "whoever leads stands still and goes on",
       [](Nemesis& n) { n.freeze(n.leader_or_any()); }},
      {"starve", "processor", "a node runs for 2 ms in 50",
       [](Nemesis& n) { n.starve(n.leader_or_any()); }},
      {"slow-clients", "process", "clients ask byte by byte, and let the answer wait",
       [](Nemesis& n) { n.slow_clients(n.any()); }},
      {"half-clients", "process", "clients send half of a write, wait, and hang up",
       [](Nemesis& n) { n.half_clients(n.any()); }},
      {"isolate", "net", "a node is cut off from the others, not from clients",
       [](Nemesis& n) { n.cut(n.any(), "both", 2); }},
      {"isolate-leader", "net", "whoever leads is cut off from the others, not from clients",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "both", 2); }},
      {"isolate-all", "net", "no node reaches another", [](Nemesis& n) { n.cut_all(); }},
      {"bridge", "net", "two nodes reach each other only through the third",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "both", 1); }},
      {"halves", "net spare", "a fourth node joins, and two are cut off from the other two",
       [](Nemesis& n) { n.cut_four({{0, 2}, {0, 3}, {1, 2}, {1, 3}}); }},
      {"ring", "net spare", "a fourth node joins, and each reaches another majority",
       [](Nemesis& n) { n.cut_four({{0, 2}, {1, 3}}); }},
      {"unplug", "cable", "a node's cable is pulled: clients lose it, too",
       [](Nemesis& n) { n.unplug(n.leader_or_any()); }},
      {"deaf", "net", "a node is heard but hears nothing",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "deaf", 2); }},
      {"mute", "net", "a node hears but is not heard",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "mute", 2); }},
      {"reset", "net", "connections to a node are refused",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "reset", 2); }},
      {"loss", "net", "one packet in five is lost",
       [](Nemesis& n) { n.cut(n.leader_or_any(), "loss", 2); }},
      {"lost-messages", "messages", "one message in four never comes",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "lost", 4); }},
      {"late-messages", "messages", "messages take up to 60 ms and overtake one another",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "late", 1); }},
      {"double-messages", "messages", "one message in two comes again, later",
       [](Nemesis& n) { n.spoil_messages(n.any(), "doubled", 2); }},
      {"flipped-bits", "messages", "a bit flips in one message of twenty",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "flipped", 20); }},
      {"slow-link", "messages", "100 KB a second are all that a node can say",
       [](Nemesis& n) { n.spoil_messages(n.leader_or_any(), "slow", 1); }},
      {"held-message", "messages", "one message waits, perhaps until another node leads",
       [](Nemesis& n) { n.hold_message(); }},
      {"power", "disk", "a machine loses power: what was not synced is gone",
       [](Nemesis& n) { n.power(n.leader_or_any()); }},
      {"power-all", "disk", "all machines lose power at once", [](Nemesis& n) { n.power_all(); }},
      {"power-at-point", "disk clock",
       "power is lost just before or after the sync of a certain file",
       [](Nemesis& n) { n.crash_at_point("power"); }},
      {"full-disk", "disk", "a disk is full", [](Nemesis& n) { n.fill_disk(n.leader_or_any()); }},
      {"failing-disk", "disk", "a disk fails every write, and the node has to end",
       [](Nemesis& n) { n.fail_disk(n.leader_or_any(), "fail"); }},
      {"read-only-disk", "disk", "a disk turns read-only, and the node has to end",
       [](Nemesis& n) { n.fail_disk(n.leader_or_any(), "read-only"); }},
      {"rolled-back-disk", "files log", "a follower comes back with an older copy of its data",
       [](Nemesis& n) { n.roll_back(); }},
      {"rot", "log", "bits of the database flip while a node is down",
       [](Nemesis& n) { n.rot(n.any()); }},
      {"lost-disk", "files", "a node comes back with nothing, and is let in again",
       [](Nemesis& n) { n.lose_disk(n.any()); }},
      {"remove", "process", "a node is taken out of the cluster, runs on, and is let in again",
       [](Nemesis& n) { n.remove(n.any()); }},
      {"fourth-node", "spare", "a new node joins, and is removed again",
       [](Nemesis& n) { n.add_fourth(); }},
      {"new-port", "files", "a node comes back where the others do not look for it",
       [](Nemesis& n) { n.move_port(n.leader_or_any()); }},
      {"rolling-restart", "process", "one node after another is told to end, and started again",
       [](Nemesis& n) { n.restart_all(); }},
      {"hand-over", "process", "whoever leads is asked to hand leadership on",
       [](Nemesis& n) { n.hand_over(); }},
      {"snapshot", "process", "a snapshot on demand, behind which no log is kept",
       [](Nemesis& n) { n.snapshot(n.any()); }},
      {"clock-step", "clock", "a wall clock is wrong by up to minutes, and is set right",
       [](Nemesis& n) { n.step_clock(n.leader_or_any()); }},
      {"clock-strobe", "clock", "a wall clock jumps to and fro",
       [](Nemesis& n) { n.strobe_clock(n.leader_or_any()); }},
      {"clock-rate", "clock", "a node's clocks run at half to twice the speed",
       [](Nemesis& n) { n.bend_rate(n.leader_or_any()); }},
      {"clock-leap", "clock", "a node's clocks leap ahead, as if it had slept",
       [](Nemesis& n) { n.leap_clock(n.leader_or_any()); }},
      {"slow-disk", "clock", "whoever leads waits long for its disk",
       [](Nemesis& n) { n.slow_disk(n.leader_or_any()); }},
      {"slow-disks", "clock", "all wait long for their disks", [](Nemesis& n) { n.slow_disks(); }},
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
        if (asked.fate != sim::Fate::answered) return fail(Errc::refused, "it has not started");
        return "started";
      },
      kReadyPatience));
  const auto how = ask(node, "term");
  const std::string& words = how ? *how : how.error().text;
  if (how ? words != "exit code 0" : words.contains("it does not end"))
    add(verdict_, {Cause::node_ended, "a node that was told to end did not do so well\n" +
                                          name_of(node) + ": " + words});
  return how;
}

void Nemesis::freeze(std::size_t node) {
  workload_.prefer(node);
  play(
      name_of(node), [&] { return ask(node, "stop"); },
      [&]() -> Result<std::string> {
        if (get_page(cluster_.places()[node], "/status", milliseconds(100)))
          return fail(Errc::refused, "it answers");
        return "no answer to a client";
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
      [&] { return counted(node, "hits", "packets"); }, [&] { return ask(node, "mend"); });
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
        return "all cut";
      },
      [&] { return counted(0, "hits", "packets at " + name_of(0)); },
      [&] { return ask_all("mend"); });
}

void Nemesis::spoil_messages(std::size_t node, const std::string& fault, unsigned one_in) {
  play(
      name_of(node), [&] { return ask(node, fmt::format("message {} {}", fault, one_in)); },
      [&] { return counted(node, "messages " + fault, "messages"); },
      [&] { return ask(node, "release"); });
}

}  // namespace lockstep::chaos
