// Agent: the parent of one node, beside it in its container or namespaces, who breaks what is the
// node's: process, network, disk. It obeys lines over TCP, one per connection, and answers each
// with one line, "ok ..." and what it saw, or "no ..." and why not:
//
//  - can: what there is to break or to read here: "process", "processor", "files", "net",
//    "messages", "disk", "log", "clock", "binaries"
//  - start, kill, term: the node; `term` waits for its end in good order
//  - stop, cont: SIGSTOP, SIGCONT
//  - starve: the node runs for 2 ms in 50, until `cont`
//  - watch: "running" or "down"
//  - fell: how the node ended though nobody asked it to, since this was last asked; "no": it did
//  not
//  - cut HOW ADDRESS...: firewall.h; HOW is both, deaf, mute, reset or loss
//  - hits: packets that the cut has met
//  - message FAULT N: one in N of the node's messages meets this (message_proxy.h): lost, late,
//    doubled, flipped or slow
//  - messages FAULT: how many have met it
//  - pick FAULT TYPE TERM INDEX NTH: one message (sim/plan/message_pick.h) meets this, which
//    may be held or none as well; picked: which one did
//  - release: what is held is sent, and every message passes
//  - mend: no cut any more
//  - power: the power of node and disk is cut; `start` is next
//  - fail: the disk fails from now on, and the node has to end by itself; then it is whole again
//  - read-only: the same, but the disk can still be read
//  - trap POINT: the node stops there (bender.h); trapped: whether it has; untrap: no trap any
//  more,
//    and the node runs, anew if it had stopped
//  - fill, room: data_disk.h
//  - wipe, rot SEED, copy, roll-back: likewise, while the node is down
//  - damage SEED: file_damage.h, while the node is down
//  - clock wall MS, clock rate MS, clock leap MS, clock strobe MS HALF_MS: bender.h;
//    clock right: none of these, and syncs as the disk is
//  - sync MS: each sync of the node's takes so much longer; syncs: how many did
//  - move PORT: the node starts with this Raft port next time; 0: with its own again
//  - swap: the node starts with the other of its two binaries from now on, also after `heal`
//  - said TEXT: how many lines of the node's log hold this text; '|' separates alternatives
//  - keep FOLDER: copies the data there
//  - heal: everything; no cut, room on the disk, clocks that are right, the node runs (or, if it is
//    a spare one, does not, and has no data)
//
// Whoever broke something and is not heard for five seconds is gone: then the agent heals by
// itself, and as well when it is told to end (SIGTERM), which it passes on to the node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::chaos {

struct AgentOptions {
  std::string address = "0.0.0.0";  // numeric
  std::uint16_t port = 4003;
  std::uint16_t raft_port = 4002;         // of all nodes
  std::string folder = "/lockstep/file";  // data_disk.h
  std::uint64_t disk_bytes = 0;           // of a disk of its own there; 0: a plain folder
  bool does_without_disk = false;         // where none can be mounted, a plain folder will do
  bool touches_network = true;            // false: the network namespace is not ours
  bool touches_messages = false;          // all that the node says leads through message_proxy.h
  bool spare = false;                     // the node is down until it is started
  bool heals_alone = true;                // false: it cannot outlive whoever breaks things
  std::optional<unsigned> uid;            // that the node runs as
  std::string log;                        // of the node; "": its outputs are the agent's
  std::vector<std::string> command;
  std::string other_program;  // a second lockstepd, for upgrades; "": none
};

// A node's command, but with this address to listen at for others; "": as it was.
std::vector<std::string> moved(std::vector<std::string> command, const std::string& raft_addr);

// Starts the node and obeys until SIGTERM. The exit code is the node's, or 1 with a line on
// standard error if there is nothing to obey for.
int run_agent(const AgentOptions& options);

}  // namespace lockstep::chaos
