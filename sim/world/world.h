// World: a cluster of simulated machines on one virtual time line, with the oracles that watch it.
// The fuzzing run (run.h) and the scripted dramas of tests/sim use it alike: let time pass, break
// something, ask something.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <typeinfo>
#include "api/handler.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/machine.h"
#include "sim/machine/network.h"
#include "sim/machine/trace.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/hash_oracle.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/read_oracle.h"
#include "sim/oracles/standing_oracle.h"
#include "sim/oracles/violation.h"
#include "sim/oracles/wire_oracle.h"
#include "sim/oracles/write_oracle.h"
#include "sim/world/client_link.h"
#include "sim/world/discovery.h"
#include "sim/world/instruments/run_instruments.h"
#include "sim/world/neighbours.h"
#include "sim/world/signal.h"
#include "sim/world/swarm.h"
#include "sim/world/upgrades.h"

namespace lockstep::sim {

class LifeOracle;

// How a machine belongs to the cluster.
enum class Membership { none, learner, voter };

class World final : public MachineHost {
 public:
  World(std::uint64_t seed, Swarm swarm, Trace::Sink events = nullptr);
  ~World() override;

  // Starts every machine: the first forms a cluster and the others join it, or (Swarm::expect) they
  // form one together.
  void start();
  // Runs events until `enough` holds or `bound` has passed or a promise is broken. True: it holds.
  bool run_until(const std::function<bool()>& enough, Duration bound);
  void run_for(Duration span);

  // Faults. A crashed machine starts again after `restart_after`, or stays off.
  void crash(std::size_t machine, Crash crash, std::optional<Duration> restart_after);
  // The process of the machine dies in a job; it starts again after `restart_after`.
  void crash_in_job(std::size_t machine, std::uint64_t operations, Crash crash,
                    Duration restart_after);
  // Sends SIGTERM. The machine starts again `restart_after` its exit, or stays off.
  void stop(std::size_t machine, bool leave_cluster, std::optional<Duration> restart_after);
  // Starts a machine that is off. A failure that no fault explains is a violation.
  void start_machine(std::size_t machine);
  void pause(std::size_t machine, Duration span);
  void fail_syncs(std::size_t machine, unsigned count);
  void fail_writes(std::size_t machine, unsigned count);
  // Flips a bit in a file of a machine, or makes a block unreadable. It must notice sooner or
  // later, and repair itself from the others. False: there is nothing to flip.
  bool rot(std::size_t machine, Rng& rng);
  // The machine is killed and gets an empty disk. `replace`: as an operator would, it is removed,
  // and so let in again under its name. Until it is, a network that doubles frames at the worst
  // time brings it once more what it was asked before: for its vote.
  void lose_disk(std::size_t machine, Duration restart_after, bool replace);
  // The machine is killed, and starts again at another address; the others' join lists name that
  // from their next start on.
  void move_machine(std::size_t machine, Duration restart_after);
  // The machine is killed, and its disk becomes what it was at keep_disk(), as by a snapshot of a
  // virtual machine.
  void keep_disk(std::size_t machine);
  void roll_back_disk(std::size_t machine, Duration restart_after);
  // Whether no promise hangs on what a machine's disk has taken lately: all others hold everything
  // that it does, and no election is under way.
  [[nodiscard]] bool could_go_back(std::size_t machine) const;
  // The next process of the machine reads its disk, and then hears and does nothing for so long.
  void open_slowly(std::size_t machine, Duration span) { lives_[machine].opens_for = span; }
  // The machine and one of a second cluster are killed, and each comes back where the other was.
  // Nothing while either cluster forms. Precondition: Swarm::draws(Fault::trade_address).
  void trade_address(std::size_t machine, Duration restart_after);
  // The second cluster, if there is one, has answered with its count, which was judged.
  [[nodiscard]] bool neighbours_are_well();
  // Syncs of the machine's disk do not return any more. After `span` somebody kills the process,
  // and the disk works again.
  void hang_disk(std::size_t machine, Duration span);
  // The machine's disk is full for a while, or has room again.
  void set_full(std::size_t machine, bool full);
  // The next such call of the machine's disk fails.
  void fail_folder(std::size_t machine, Refusal call);
  // Asks whoever leads, or the machine `asked`, for a change of the membership; nothing if that one
  // does not take itself for the leader.
  void change_member(std::size_t machine, Membership wanted, std::optional<std::size_t> asked = {});
  // Likewise for a removal, with the caution and the promise of DELETE /remove.
  void remove_member(std::size_t machine, std::optional<std::size_t> asked = {});
  // Asks the machine to hand its leadership to `successor`, or to a voter of its own choice.
  void transfer_leadership(std::size_t machine, std::optional<NodeId> successor = {});
  // What the machine was meant to be from the start.
  [[nodiscard]] Membership usual_membership(std::size_t machine) const;
  // For scenarios: from its next start on, the node continues with these members, whatever its log
  // says. Unlike Machine::set_peers_file(), this lasts until the scenario takes it back.
  void recover_with(std::size_t machine, std::optional<raft::Membership> members);
  // The machine's database is about to be made another one than the others'.
  void expect_difference(std::size_t machine) {
    lives_[machine].rotten = lives_[machine].database_rotten = true;
    hash_oracle_->leave_out(machine);
  }
  // The machine may refuse its next start, and then gets a new disk.
  void expect_lost_log_end(std::size_t machine) { lives_[machine].lost_log_end = true; }
  // Until then frames arrive that are much like this cluster's own, but of another one.
  void let_strangers_talk(TimePoint until) {
    trace_.emit_fault_until(until, "foreign_messages", Trace::kCluster);
    strangers_until_ = until;
  }
  // All machines are stopped, and started again with a file that names all of them; it goes when it
  // has served.
  void recover_all(const std::vector<Duration>& restart_after);
  // A node that gets raft/peers.json while it still has that file takes two recoveries for one. If
  // this has left it with the first one's cluster ID, starts it with the file once more, as its log
  // tells the operator to. Returns whether there was such a node.
  bool repeat_missed_recovery();
  // Ends all faults: links, disks and clocks are sound, every machine runs.
  void heal();
  // Takes back what lasts of heal(): frames and requests are lost and late again, and nobody starts
  // who was removed.
  void relapse();
  // From here on, the network and the disks draw other delays and losses.
  void reseed(std::uint64_t salt);

  // Who leads, as far as running machines know: the leader of the highest term.
  [[nodiscard]] std::optional<std::size_t> leader() const;
  // Another machine that still believes to lead, in the oldest term.
  [[nodiscard]] std::optional<std::size_t> deposed_leader() const;
  // Every machine that can run does, and has applied all of one leader's log.
  [[nodiscard]] bool converged() const;
  // What keeps the cluster from that, one line.
  [[nodiscard]] std::string progress_text() const;
  // Sends a request and lets time pass until the answer comes or `bound` is over.
  std::optional<api::Response> ask(std::size_t machine, api::Request request,
                                   Duration bound = seconds(5));

  [[nodiscard]] std::size_t size() const { return machines_.size(); }
  [[nodiscard]] Machine& machine(std::size_t number) { return *machines_[number]; }
  [[nodiscard]] const Machine& machine(std::size_t number) const { return *machines_[number]; }
  // Refuses to start for good, because its disk rotted.
  [[nodiscard]] bool is_lost(std::size_t number) const { return lives_[number].lost; }
  [[nodiscard]] const Swarm& swarm() const { return swarm_; }
  // The options with which nodes start. They are Swarm::node until the recovery changes them.
  [[nodiscard]] node::NodeOptions& node_limits() { return node_limits_; }
  [[nodiscard]] RunInstruments& instruments() { return instruments_; }
  [[nodiscard]] const Rng& rng() const { return rng_; }
  [[nodiscard]] EventQueue& queue() { return queue_; }
  [[nodiscard]] TimePoint now() const { return queue_.now(); }
  [[nodiscard]] Trace& trace() { return trace_; }
  [[nodiscard]] SimNetwork& network() { return network_; }
  [[nodiscard]] ClientLink& clients() { return *clients_; }
  [[nodiscard]] Upgrades& upgrades() { return upgrades_; }
  [[nodiscard]] Violations& violations() { return violations_; }
  [[nodiscard]] const RaftOracle& raft_oracle() const { return *raft_oracle_; }
  [[nodiscard]] const WireOracle& wire_oracle() const { return wire_oracle_; }
  [[nodiscard]] WireOracle& wire_oracle() { return wire_oracle_; }
  [[nodiscard]] const WriteOracle& write_oracle() const { return write_oracle_; }
  [[nodiscard]] const HashOracle& hash_oracle() const { return *hash_oracle_; }
  [[nodiscard]] LifeOracle& life_oracle() { return *life_oracle_; }
  [[nodiscard]] const StandingOracle& standing() const { return standing_; }
  [[nodiscard]] ReadOracle& read_oracle() { return *read_oracle_; }

  // The sum of Machine::starts().
  [[nodiscard]] std::uint64_t starts() const;
  // How often a machine began to repair itself, and took an image over.
  [[nodiscard]] std::uint64_t repairs() const { return seen(Sign::repair); }
  [[nodiscard]] std::uint64_t reopenings() const { return seen(Sign::image); }
  [[nodiscard]] std::uint64_t seen(Sign sign) const {
    return trace_.signs()[static_cast<std::size_t>(sign)];
  }

  // What faults have done to a machine's disk.
  struct Damage {
    bool any_file;  // A file is still corrupt, or the node has not caught up after a rollback.
    bool database;
    bool sync_failed;  // No node has opened the disk since.
    bool repair_was_cut;
  };
  [[nodiscard]] Damage damage(std::size_t machine) const {
    const Life& life = lives_[machine];
    return {life.rotten || life.rolled_back, life.database_rotten, life.sync_failed,
            life.repair_was_cut};
  }
  bool is_of_this_cluster(const Machine& machine);
  node::NodeOptions node_options(std::size_t number, std::uint64_t start) const;

  // The run's only object of this type, in which a feature keeps its state. The first call
  // constructs it from this world and the arguments.
  template <class Part, class... Arguments>
  Part& part(Arguments... arguments) {
    for (const auto& [type, object] : parts_)
      if (*type == typeid(Part)) return *static_cast<Part*>(object.get());
    const auto made = std::make_shared<Part>(*this, arguments...);
    parts_.emplace_back(&typeid(Part), made);
    return *made;
  }

  // A std::size_t in these signals is the number of a machine.
  // Called with false by heal(), and with true by relapse().
  Signal<bool> on_faults;
  // Called before a process opens its node. Listeners add their flags.
  Signal<std::size_t, node::NodeOptions&> on_node_options;
  Signal<std::size_t, api::HandlerOptions&> on_handler_options;
  // Called when a node has opened its disk.
  Signal<Machine&> on_open;
  // Called when a disk is wiped or rolled back.
  Signal<std::size_t> on_disk_replaced;
  // Called with the bytes that are written to a log, and this cluster's entries in them.
  Signal<Machine&, std::string_view, const std::vector<raft::Position>&> on_log_batch;
  // Like on_frame and on_step below, but not for a node that has founded another cluster.
  Signal<Machine&, const wire::Frame&, Promise> on_sent;
  Signal<Machine&> on_member_step;
  // Called with each frame that a node hands to the network.
  Signal<std::string_view> on_frame;
  // Called when a machine has sent a promise, when one has begun to lead, and inside the job that
  // writes to a log.
  Signal<std::size_t, Promise> on_promise;
  Signal<std::size_t> on_new_leader;
  // Called when a machine that held nothing has become a member.
  Signal<std::size_t> on_admitted;
  Signal<std::size_t> on_log_write;
  // Called inside the job that syncs a file, or (empty) the folder; that sync succeeds.
  Signal<std::size_t, std::string_view> on_sync;
  // Likewise inside one that applies entries.
  Signal<std::size_t> on_wal_write;
  // Called when a client's request reaches a process, before the process sees it.
  Signal<std::size_t, const api::Request&> on_request;
  // May change what a machine is started with.
  std::function<void(std::size_t machine, node::NodeOptions& options)> on_start;
  // Gives a new process its change capture, if it is set.
  std::function<std::shared_ptr<api::ChangeService>(const env::Clock&, env::Turns&)>
      on_change_service;
  // Called just before a machine opens again what an image or a repair has left on its disk.
  Signal<std::size_t> on_reopen;
  // Called after each step of a node.
  Signal<const Machine&> on_step;
  // Workloads add these, which run once the cluster has converged at the end of a run.
  std::vector<std::function<void()>> final_checks;

  // MachineHost.
  void after_step(Machine& machine) override;
  void reopening(Machine& machine, const node::End& reason) override;
  void reopened(Machine& machine, const Status& opened) override;
  void process_stopped(Machine& machine) override;
  void process_ended(Machine& machine, std::optional<node::End> end) override;
  void sync_failed(Machine& machine) override;
  void write_failed(Machine& machine) override;
  void log_written(Machine& machine, std::string_view bytes) override;
  void before_sync(Machine& machine, std::string_view file) override {
    on_sync.emit(machine.number(), file);
  }
  std::shared_ptr<api::ChangeService> change_service(const env::Clock& clock,
                                                     env::Turns& turns) override {
    return on_change_service ? on_change_service(clock, turns) : nullptr;
  }
  void configure_handler(Machine& machine, api::HandlerOptions& options) override;
  void wal_written(Machine& machine) override { on_wal_write.emit(machine.number()); }
  void reached(Machine& machine, Moment moment) override { trace_.reach(moment, machine.number()); }
  void request_arrived(Machine& machine, const api::Request& request) override {
    on_request.emit(machine.number(), request);
  }

 private:
  struct Life {
    std::optional<raft::Membership> recover_members;
    std::optional<std::string> repeated_peers_file;  // It still had this file at the last recovery.
    bool is_member = false;      // its log has once named members, since its disk was new
    bool holds_members = false;  // and these are durable
    bool lost = false;
    bool lost_log_end = false;
    bool rotten = false;           // Injected damage may still be on its disk.
    bool database_rotten = false;  // It is not only in the log or the vote.
    bool told_to_join = false;     // it was removed, and must join like any other
    bool rolled_back = false;      // its disk was an older copy once: it may have lost anything
    bool was_noticed = false;      // a leader has found that out
    bool unmended = false;        // it was damaged, and has not been repaired or let in again since
    bool repairs = false;         // since its last start
    bool repair_was_cut = false;  // once
    bool has_read_damage = false;  // The damage is gone, but the node has read it since it opened.
    bool kept_disk_rotten = false;
    [[nodiscard]] bool may_find_damage() const { return rotten || has_read_damage; }
    Duration opens_for{};                          // what its next start takes
    std::map<std::string, std::string> kept_disk;  // files by name
    // Checksums of the batches that it wrote, by their segments' salts and their numbers.
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> batches;
    bool sync_failed =
        false;              // and no node has opened since: what should have been kept may be gone
    bool hangs = false;     // its disk does
    bool moved = false;     // and nothing has reached it at its new address
    bool replaced = false;  // its disk is a new one, and no leader has admitted it yet
    bool may_stop = false;  // a fault explains why this process stops itself
    Duration restart_after{};  // for a process that ends by itself
    std::optional<Duration> restart_after_stop;
    EventQueue::Id restart;
    std::uint64_t pauses = 0;
    std::deque<std::string> vote_asks;  // the last frames that asked for its vote
    std::deque<std::string> acks;       // the last that it sent before it lost its disk
  };
  [[nodiscard]] ClientLink::Options client_options() const;
  void add_machine(std::size_t number);
  node::NodeOptions observed(std::size_t number, node::NodeOptions options);
  void resume_oracles(const Machine& machine);
  void forget_mended_damage(std::size_t machine);
  void observe_hash(const Machine& machine);
  void watch_frame(std::size_t from, std::string_view bytes);
  void check_fallen(const raft::Core& core);
  bool is_beyond_help(Machine& machine) const;
  bool clear_unreadable_log_end(Machine& machine, const Error& refusal);
  void check_mending(const Machine& machine, std::string_view written);
  void note_damage(std::size_t machine);
  void restart_removed();
  void replace_member(std::size_t machine);
  void keep_for_late(const wire::Frame& frame, std::string_view bytes);
  void repeat_as_stranger(std::string_view bytes);
  void allow_recovery();
  [[nodiscard]] bool is_recovering(std::size_t machine) const;
  void check_opening(Machine& machine, const Status& started);
  void check_node_end(const Machine& machine, const node::End& end);
  [[nodiscard]] bool agree_on_members() const;
  void deliver_late(std::size_t whose, const std::deque<std::string>& kept);
  void repeat_old_frames(std::size_t machine, TimePoint until);
  void restart_later(std::size_t machine, Duration after);
  void end_hanging(std::size_t machine);
  void check_stopped_after_failed_sync(std::size_t machine, std::uint64_t start);

  Swarm swarm_;
  node::NodeOptions node_limits_ = swarm_.node;
  RunInstruments instruments_{swarm_};  // Outlives everything that runs the product's code.
  Rng rng_;
  Rng late_frames_;
  Trace trace_;
  Violations violations_;
  EventQueue queue_;
  SimNetwork network_;
  WireOracle wire_oracle_;
  WriteOracle write_oracle_{violations_};
  StandingOracle standing_;
  Upgrades upgrades_{*this};
  // They outlive the machines, whose processes use some of them.
  std::vector<std::pair<const std::type_info*, std::shared_ptr<void>>> parts_;
  std::shared_ptr<LifeOracle> life_oracle_;
  std::unique_ptr<ReadOracle> read_oracle_;
  std::unique_ptr<RaftOracle> raft_oracle_;
  std::unique_ptr<HashOracle> hash_oracle_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::vector<Life> lives_;
  std::unique_ptr<Neighbours> neighbours_;   // if addresses are traded
  std::unique_ptr<SimDiscovery> discovery_;  // It is null if the nodes use -join lists.
  std::unique_ptr<ClientLink> clients_;
  std::size_t leaders_seen_ = 0;
  EventQueue::Id restoring_members_;
  bool moved_ = false;  // a machine has: whoever starts from then on is told where the others are
  ClusterId cluster_;
  TimePoint strangers_until_{};
  bool recovery_allowed_ = false;
};

}  // namespace lockstep::sim
