#include "sim/features/claims/scene.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::claims {
namespace {

using OperationKind = Operation::Kind;
using StrikeKind = Strike::Kind;
using StrikeTarget = Strike::Target;

class SceneDraws {
 public:
  SceneDraws(Rng& rng, const Swarm& swarm, std::int64_t round)
      : rng_(rng), election_(swarm.node.raft.election_timeout), round_(round) {}

  Scene draw() {
    using Self = SceneDraws;
    scene_.uses_follower = rng_.chance(1, 2);
    const auto kind = one_of(rng_, {&Self::one_kill,
                                    &Self::one_kill,
                                    &Self::one_kill,
                                    &Self::one_kill,
                                    &Self::one_reset,
                                    &Self::one_reset,
                                    &Self::ended,
                                    &Self::ended,
                                    &Self::commit_in_doubt,
                                    &Self::commit_in_doubt,
                                    &Self::commit_in_doubt,
                                    &Self::late_claim,
                                    &Self::late_claim,
                                    &Self::suspended,
                                    &Self::lost_entries,
                                    &Self::deposed_leader,
                                    &Self::pending_entries,
                                    &Self::late_request,
                                    &Self::anything,
                                    &Self::anything,
                                    &Self::large,
                                    &Self::kill_in_empty_commit,
                                    &Self::kill_of_leaders_time});
    (this->*kind)();
    if (!scene_.is_promised) add_noise();
    if (scene_.prelude == Scene::Prelude::none && rng_.chance(1, 3)) add_first_transaction();
    return std::move(scene_);
  }

 private:
  Duration up_to(Duration most) { return draw_between(rng_, {}, most); }
  // A new leader has usually been elected by then.
  [[nodiscard]] Duration failover() const { return 2 * election_ + milliseconds(100); }

  // The cue comes after the transaction's first operation.
  void cue_in(Transaction transaction, bool is_at_commit = false) {
    const std::size_t commit = transaction.operations.size() + 1;
    scene_.cued_transaction = scene_.program.size();
    scene_.cued_call = is_at_commit ? commit : rng_.between(2, commit);
    scene_.program.push_back(std::move(transaction));
  }

  Transaction repeated(Operation operation, std::size_t count) {
    const bool writes = operation.kind != OperationKind::poll;
    using enum Transaction::Form;
    return {.form = writes ? one_of(rng_, {immediate, immediate, deferred, savepoint}) : immediate,
            .operations = std::vector(count, operation)};
  }
  Transaction notes(std::size_t count) { return repeated({.kind = OperationKind::note}, count); }
  Transaction poll() { return repeated({.kind = OperationKind::poll}, 1); }

  // The cued transaction then begins with a baton, which has PRAGMAs and counters.
  void add_first_transaction() {
    scene_.program.insert(scene_.program.begin(), repeated({.kind = OperationKind::insert}, 1));
    ++scene_.cued_transaction;
  }

  void cue_in_poll_instead() {
    scene_.program.clear();
    cue_in(poll(), true);
  }

  // The cued transaction changes nothing, but would undo the next one if it ran again.
  void cue_in_idle_set() {
    const auto set = [this](std::int64_t value) {
      return repeated({.kind = OperationKind::set, .value = value}, 1);
    };
    scene_.program.push_back(set(2 * round_));
    cue_in(set(2 * round_), true);
    scene_.program.push_back(set(2 * round_ + 1));
  }

  // The delay lets the fault meet the cued call at any stage.
  void strike(StrikeKind kind, StrikeTarget target, Duration length) {
    const Duration delay = up_to(milliseconds(one_of(rng_, {0, 2, 10})));
    scene_.strikes.push_back({kind, target, delay, length});
  }

  void compete() {
    scene_.rivals = rng_.below(3);
    for (std::uint64_t left = rng_.below(5); left > 0; --left)
      scene_.writes.push_back(up_to(milliseconds(one_of(rng_, {10, 1'000}))));
  }

  void one_kill() {
    scene_.name = "one kill";
    scene_.is_promised = true;
    cue_in(draw_ledger_transaction(rng_));
    compete();
    const Duration length = up_to(seconds(4));
    strike(StrikeKind::kill, rng_.chance(3, 4) ? StrikeTarget::own_node : StrikeTarget::leader,
           length);
    scene_.pause = up_to(milliseconds(one_of(rng_, {0, 0, 0, 100, 1'000})));
    if (rng_.derive("kill of a poll", static_cast<std::uint64_t>(round_)).chance(1, 5)) {
      // The node may die when the COMMIT has released the writer, and another client has taken it.
      cue_in_poll_instead();
      scene_.pause = {};
      scene_.rivals = 2;
    }
    if (!rng_.derive("unsent entries", static_cast<std::uint64_t>(round_)).chance(1, 6)) return;
    // The leader dies with entries that it has not sent. No node has missed it before the kill.
    scene_.uses_follower = false;
    scene_.prelude = Scene::Prelude::isolated_leader;
    scene_.rivals = 0;
  }

  void one_reset() {
    scene_.name = "one reset";
    scene_.is_promised = true;
    cue_in(draw_ledger_transaction(rng_));
    compete();
    scene_.mishap = draw_any_mishap(rng_);
    scene_.copies_claims = rng_.chance(1, 2);
    Rng rng = rng_.derive("reset of a poll", static_cast<std::uint64_t>(round_));
    if (!rng.chance(1, 3)) return;
    // Rows arrive between the attempts of a poll's COMMIT, so that a repeat of the poll would fail.
    cue_in_poll_instead();
    scene_.mishap = one_of(rng, {Mishap::lost_response, Mishap::early_reset});
    scene_.writes.emplace_back();
    // The first attempt then still waits for the entries before it when the second arrives.
    if (rng.chance(1, 2)) scene_.prelude = Scene::Prelude::stalled_logs;
  }

  // The poll's COMMIT has released the writer and waits for the entries before it, while a row
  // arrives. Only its node knows of that COMMIT.
  void kill_in_empty_commit() {
    scene_.name = "a kill during an empty commit";
    scene_.is_promised = scene_.uses_follower = true;
    scene_.prelude = Scene::Prelude::stalled_logs;
    cue_in(poll(), true);
    scene_.writes = {up_to(milliseconds(5))};
    scene_.strikes = {
        {StrikeKind::kill, StrikeTarget::own_node, up_to(milliseconds(30)), up_to(seconds(4))}};
  }

  // The next leader's clock may not have reached the time that the transaction has used.
  void kill_of_leaders_time() {
    scene_.name = "a kill of the leader that has given the time";
    scene_.is_promised = true;
    scene_.uses_follower = false;
    cue_in(repeated({.kind = OperationKind::note, .shows = rng_.chance(1, 2)}, 2));
    strike(StrikeKind::kill, StrikeTarget::own_node, seconds(2));
    scene_.pause = milliseconds(10);
    scene_.writes = {failover()};
  }

  void large() {
    using enum Transaction::Size;
    scene_.name = "one fault of a large transaction";
    scene_.is_promised = true;
    Transaction transaction = notes(3);
    transaction.operations[1].kind = OperationKind::padding;
    transaction.size = one_of(rng_, {at_limit, beyond_limit});
    cue_in(std::move(transaction));
    scene_.cued_call = rng_.between(3, 4);
    if (rng_.chance(1, 3)) {
      scene_.mishap = Mishap::lost_response;
      return;
    }
    const Duration length = up_to(seconds(4));
    strike(StrikeKind::kill, one_of(rng_, {StrikeTarget::own_node, StrikeTarget::leader}), length);
    scene_.pause = milliseconds(one_of(rng_, {0, 10}));
  }

  void ended() {
    scene_.name = "ended transaction";
    cue_in(rng_.chance(1, 2) ? notes(2) : draw_ledger_transaction(rng_));
    scene_.ending = rng_.chance(2, 3) ? Scene::Ending::cancellation : Scene::Ending::timeout;
    scene_.pause = up_to(milliseconds(one_of(rng_, {0, 500})));
    if (rng_.chance(2, 3)) {
      scene_.mishap = draw_any_mishap(rng_);
      return;
    }
    const Duration length = up_to(seconds(2));
    strike(one_of(rng_, {StrikeKind::kill, StrikeKind::freeze}), StrikeTarget::own_node, length);
  }

  // The old node still has the first commit when it comes back.
  void commit_in_doubt() {
    scene_.name = "commit in doubt";
    scene_.uses_follower = rng_.chance(3, 4);
    if (rng_.chance(1, 3))
      cue_in_idle_set();
    else
      cue_in(rng_.chance(3, 4) ? notes(1) : draw_ledger_transaction(rng_), true);
    const Duration length = draw_between(rng_, seconds(1), seconds(4));
    strike(one_of(rng_, {StrikeKind::freeze, StrikeKind::isolate}), StrikeTarget::own_node, length);
    if (rng_.chance(1, 2)) scene_.second_commit = draw_any_mishap(rng_);
  }

  // A rival takes the writer before the claim arrives, and may have committed by then.
  void late_claim() {
    scene_.name = "late claim";
    cue_in(rng_.chance(3, 4) ? notes(2) : draw_ledger_transaction(rng_));
    strike(StrikeKind::kill, StrikeTarget::own_node, up_to(seconds(4)));
    scene_.claim_delay = draw_between(rng_, election_, milliseconds(1'500));
    if (rng_.chance(1, 2)) {
      // Only a single write then makes the claim stale.
      scene_.writes = {draw_between(rng_, election_, scene_.claim_delay)};
      return;
    }
    scene_.rivals = 1;
    scene_.rivals_await_cue = true;
    scene_.rival_pause_max = milliseconds(600);
  }

  // The leader has repeated the transaction with a later time than that of its stamps.
  void suspended() {
    scene_.name = "suspended transaction";
    cue_in(notes(2), true);
    scene_.is_suspended_first = true;
    strike(StrikeKind::kill, StrikeTarget::own_node, up_to(seconds(4)));
    scene_.pause = milliseconds(10);
  }

  // The next leader gives the indexes of the ticket's entries to its own.
  void lost_entries() {
    scene_.name = "lost entries";
    scene_.uses_follower = false;
    scene_.prelude = Scene::Prelude::isolated_leader;
    cue_in(rng_.chance(1, 2) ? notes(1) : draw_ledger_transaction(rng_));
    strike(StrikeKind::kill, StrikeTarget::own_node, seconds(4));
    scene_.writes = {failover()};
    scene_.pause = failover() + up_to(milliseconds(300));
  }

  // The leader gets the COMMIT of a poll when another leader has committed.
  void deposed_leader() {
    scene_.name = "deposed leader";
    scene_.uses_follower = false;
    cue_in(poll(), true);
    scene_.pause = failover() + milliseconds(100);
    strike(StrikeKind::isolate_and_freeze, StrikeTarget::leader,
           scene_.pause + up_to(milliseconds(100)));
    scene_.writes = {failover()};
    may_lose_response();
  }

  // A poll reads rows that commit late, or never.
  void pending_entries() {
    scene_.name = "pending entries";
    const bool is_isolated = rng_.chance(1, 2);
    scene_.prelude = is_isolated ? Scene::Prelude::isolated_leader : Scene::Prelude::stalled_logs;
    if (is_isolated) scene_.uses_follower = false;
    cue_in(poll(), true);
    may_lose_response();
  }

  // The retry of a COMMIT must not succeed if its first attempt has failed.
  void may_lose_response() {
    if (rng_.derive("lost response", static_cast<std::uint64_t>(round_)).chance(1, 3))
      scene_.mishap = Mishap::lost_response;
  }

  void late_request() {
    scene_.name = "late request";
    cue_in_idle_set();
    scene_.program[scene_.cued_transaction].form = Transaction::Form::one_request;
    scene_.cued_call = 0;
    scene_.mishap = Mishap::late_request;
  }

  void anything() {
    scene_.name = "any faults";
    cue_in(draw_ledger_transaction(rng_));
    scene_.program.push_back(draw_ledger_transaction(rng_));
    compete();
    scene_.rival_pause_max = milliseconds(one_of(rng_, {5, 300}));
    add_any_strike(milliseconds(10));
    scene_.mishap = rng_.chance(1, 2) ? draw_any_mishap(rng_) : Mishap::none;
    scene_.second_commit = rng_.chance(1, 2) ? draw_any_mishap(rng_) : Mishap::none;
    scene_.claim_delay = up_to(milliseconds(one_of(rng_, {0, 0, 1'000})));
  }

  void add_any_strike(Duration delay_max) {
    using enum Strike::Kind;
    using enum Strike::Target;
    scene_.strikes.push_back({one_of(rng_, {kill, power_loss, freeze, isolate, isolate_and_freeze}),
                              one_of(rng_, {own_node, leader, any_node}), up_to(delay_max),
                              up_to(seconds(4))});
  }

  void add_noise() {
    if (rng_.chance(1, 4)) add_any_strike(milliseconds(1'500));
    if (rng_.chance(1, 5)) scene_.mishaps_per_100 = 20;
    scene_.copies_claims = rng_.chance(1, 4);
    scene_.is_interrupted = rng_.chance(1, 10);
  }

  Rng& rng_;
  const Duration election_;
  const std::int64_t round_;
  Scene scene_;
};

}  // namespace

Scene draw_scene(Rng& rng, const Swarm& swarm, std::int64_t round) {
  return SceneDraws(rng, swarm, round).draw();
}

Transaction draw_ledger_transaction(Rng& rng) {
  using enum Operation::Kind;
  using enum Transaction::Form;
  if (rng.chance(1, 5)) return {.form = immediate, .operations = {{.kind = poll}}};
  Transaction transaction{.form =
                              one_of(rng, {immediate, immediate, immediate, immediate, deferred,
                                           deferred, deferred, savepoint, savepoint, exclusive})};
  for (std::uint64_t left = rng.between(1, 3); left > 0; --left)
    transaction.operations.push_back({.kind = one_of(rng, {insert, insert, note, note, set, poll}),
                                      .shows = rng.chance(1, 2),
                                      .value = -static_cast<std::int64_t>(rng.below(3))});
  // It would otherwise only read a snapshot.
  if (transaction.only_polls()) transaction.operations.push_back({.kind = insert});
  if (rng.chance(1, 4))
    transaction.operations.insert(transaction.operations.begin() + 1,
                                  {.kind = setting, .value = rng.chance(1, 4) ? 1 : 0});
  return transaction;
}

Mishap draw_any_mishap(Rng& rng) {
  using enum Mishap;
  return one_of(rng, {lost_request, lost_request, late_request, lost_response, slow_response});
}

}  // namespace lockstep::sim::claims
