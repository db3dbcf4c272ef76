// PowerOracle: what if the power failed just now? A run has a few power losses, and a missing sync
// shows only if one of them falls between two certain operations. So a copy of the disk loses
// power instead, and a node is started on it: it must open without a repair, and know what the
// living one takes for durable. That is tried before syncs, when most is at stake, once a run in
// each situation: by the kind of file, and by what else is not synced.
//
// It also reads the database files itself while a new manifest is stored, because the previous one
// must stay true until then.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class PowerOracle {
 public:
  // What a node of that machine is started with.
  using OptionsOf = std::function<node::NodeOptions(std::size_t machine)>;
  // `violations` and `queue` outlive it. Not `thorough`: before_sync() tries only the first
  // manifest after a disk had no room to overwrite.
  PowerOracle(Violations& violations, EventQueue& queue, Rng rng, OptionsOf options_of,
              bool thorough);

  // Its process is about to sync that file, or (empty) the folder. The verdict comes in an event of
  // its own. Precondition: no fault has damaged the machine's disk.
  void before_sync(Machine& machine, std::string_view file);
  // Its node sends a vote or an acknowledgement, for which term and vote have to be durable. The
  // same precondition.
  void promised(Machine& machine);
  // What a disk has been through.
  struct Past {
    bool damage = false;
    bool failed_sync = false;  // a repair may be needed after it
  };
  // Its node has just opened, and relies on all that it found. The verdict comes later, as above.
  void opened(Machine& machine, Past past);

 private:
  struct Trial;
  void try_later(Machine& machine, Trial trial, Loss loss);
  void judge(Trial& trial);
  void check_stored_database(Machine& machine);

  Violations& violations_;
  EventQueue& queue_;
  Rng rng_;
  OptionsOf options_of_;
  bool thorough_;
  std::set<std::string> situations_;
  // Syncs of the manifest, by machine and by how often its disk had refused until then.
  std::map<std::pair<std::size_t, std::uint64_t>, unsigned> manifests_;
  // Syncs of the manifest by a running node, by machine and by Machine::starts().
  std::map<std::pair<std::size_t, std::uint64_t>, unsigned> manifests_of_start_;
  std::map<std::size_t, raft::HardState> promised_;  // the last that was looked for on each disk
};

}  // namespace lockstep::sim
