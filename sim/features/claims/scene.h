// A Scene says what happens in one round of the claim drill. One client, the lead, runs a few
// transactions. Before one of its calls comes the cue, from which the faults are timed. Other
// clients and single writes compete for the writer.
//
// Each kind of scene makes one rare situation likely, and leaves its timing to chance. Unless the
// manual promises something for it, it may get further faults at random.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "sim/features/claims/ledger.h"

namespace lockstep::sim::claims {

// What the network does to one request.
enum class Mishap : std::uint8_t {
  none,
  lost_request,
  late_request,
  early_reset,  // The request arrives in time, but its connection breaks while it may still run.
  lost_response,
  slow_response,
};

// A fault of a node.
struct Strike {
  enum class Kind : std::uint8_t { kill, power_loss, freeze, isolate, isolate_and_freeze };
  enum class Target : std::uint8_t { own_node, leader, any_node };

  Kind kind = Kind::kill;
  Target target = Target::own_node;
  Duration delay = {};  // After the cue.
  Duration length = {};
};

struct Scene {
  // Before the lead begins, single writes are sent that cannot commit for some time.
  enum class Prelude : std::uint8_t { none, isolated_leader, stalled_logs };
  // What ends the transaction at the cue, before any fault.
  enum class Ending : std::uint8_t { none, cancellation, timeout };

  std::string_view name = {};
  bool is_promised = false;    // It has only one kill or one mishap.
  bool uses_follower = false;  // The clients lack the leader's address, or prefer another.
  Prelude prelude = Prelude::none;

  std::vector<Transaction> program = {};
  std::size_t cued_transaction = 0;
  std::size_t cued_call = 0;        // A position in Transaction::statements().
  bool is_suspended_first = false;  // It stalls before the previous call, and a write commits.
  Ending ending = Ending::none;
  Duration pause = {};  // From the cue to the call.
  bool is_interrupted = false;

  std::vector<Strike> strikes = {};
  Mishap mishap = Mishap::none;         // Of the lead's next request.
  Mishap second_commit = Mishap::none;  // Of a commit that follows an accepted claim.
  unsigned mishaps_per_100 = 0;         // Of all other statements.
  Duration claim_delay = {};
  bool copies_claims = false;

  std::size_t rivals = 0;
  bool rivals_await_cue = false;
  Duration rival_pause_max = milliseconds(5);
  std::vector<Duration> writes = {};  // The times of single writes, after the cue.
};

// `round` makes the values of the lead's cell unique.
Scene draw_scene(Rng& rng, const Swarm& swarm, std::int64_t round);
Transaction draw_ledger_transaction(Rng& rng);
Mishap draw_any_mishap(Rng& rng);

}  // namespace lockstep::sim::claims
