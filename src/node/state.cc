#include "node/state.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"

namespace lockstep::node {
namespace {

// Apart from the ids of proposals, reads and membership changes.
constexpr raft::RequestId kHandoverId = Proposer::kIdLimit * 3;

NodeOptions complete(NodeOptions options) {
  options.raft.self = options.self;
  return options;
}

Proposer::Options proposer_options(const NodeOptions& options) {
  return {.pending_bytes_max = options.pending_bytes_max,
          .batch_bytes_max = options.batch_bytes_max,
          .batch_entries_max = options.batch_entries_max,
          .apply_timeout = options.apply_timeout,
          .settle_timeout = 4 * options.raft.election_timeout,
          .write_timeout = options.write_timeout,
          .observer = options.write_observer,
          .restore = options.restore};
}

// The size of the WAL is checked between batches, so one batch must not take it far.
Applier::Options applier_options(const NodeOptions& options) {
  return {.batch_entries_max = options.batch_entries_max,
          .batch_bytes_max = std::min(options.batch_bytes_max, options.wal_bytes_max / 8),
          .mark = options.hash_mark,
          .gather = options.apply_gather};
}

Snapshotter::Options snapshotter_options(const NodeOptions& options) {
  // Switched off, or set beyond the bound, checkpoints still keep the bound.
  const std::uint64_t latest = options.wal_bytes_max / 2;
  const bool off = options.checkpoint_wal_bytes == 0;
  return {.durable_point_entries = options.durable_point_entries,
          .checkpoint_wal_bytes = off ? latest : std::min(options.checkpoint_wal_bytes, latest),
          .wal_bytes_max = options.wal_bytes_max,
          .keep_entries = options.log_keep_entries,
          .keep_bytes_min = options.held_log_bytes_min};
}

bool belongs_to_no_cluster(const raft::Recovered& recovered) {
  return recovered.fence == raft::Position{} && recovered.terms.empty() &&
         recovered.hard.term <= Term{1} && !recovered.hard.vote &&
         recovered.base == raft::Position{} && recovered.base_membership.members.empty();
}

std::uint32_t run_number(const Rng& rng) {
  return static_cast<std::uint32_t>(rng.derive("run").next());
}

std::uint64_t nonce(const Rng& rng, std::string_view what) {
  return rng.derive(what).next();
}

}  // namespace

Node::State::State(env::Env env_in, NodeOptions options_in, Storage storage)
    : env(env_in),
      options(complete(std::move(options_in))),
      rng(options.seed),
      is_new(belongs_to_no_cluster(storage.recovered)),
      vote(std::move(storage.vote)),
      log(std::move(storage.log)),
      database(std::move(storage.database)),
      consensus(env,
                {.raft = options.raft,
                 .seed = nonce(rng, "raft"),
                 .run = run_number(rng),
                 .piece_bytes = options.piece_bytes,
                 .cache_bytes_max = options.cache_bytes_max,
                 .log_batch_bytes_max = options.log.segment_bytes / 2,
                 .raft_addr = options.raft_addr,
                 .cluster = vote->cluster(),
                 .since = vote->since(),
                 .recover_members = options.recover_members.value_or(raft::Membership{}),
                 .leader_changes = options.leader_changes},
                *log, *vote, storage.recovered, consensus_listener()),
      proposer(env, proposer_options(options), {options.secure_random, rng.derive("stamps")},
               consensus, *database,
               {.room = [this](std::uint64_t pages) { return room.for_entry(pages); },
                .failed = on_failure(),
                .reserved_keys = [this] { return step_server.reserved_keys(); }}),
      comparison(env, options.self, run_number(rng), options.hash_mark, consensus,
                 {.damaged = [this](std::string why) { condemn(std::move(why)); },
                  .doubt_changed =
                      [this] {
                        const auto error = out_of_service();
                        env.log.write(error ? LogLevel::error : LogLevel::info, "node",
                                      error ? error->text
                                            : "a majority of replicas has the same database hash "
                                              "again; serving requests");
                      }}),
      applier(env, applier_options(options), consensus, *database, applier_listener()),
      read_pool(
          env, std::move(storage.readers), [this] { return database->new_reader(); },
          options.pending_reads_max, on_failure()),
      snapshotter(env, snapshotter_options(options), log->stretches(), consensus, *database,
                  {.relieve =
                       [this] {
                         read_pool.interrupt(kLongReadAge());
                         streams.end_snapshots(kLongReadAge());
                         images.release();
                       },
                   .job_done =
                       [this] {
                         admit_writes();
                         applier.poke();
                       },
                   .failed = on_failure(),
                   .oldest_reader = [this] { return oldest_wal_reader(); },
                   .drain_changed = [this](bool is_active) { drain_changed(is_active); }}),
      images(env, run_number(rng), options.held_log_bytes_min, consensus, snapshotter, *database,
             on_failure()),
      fetcher(
          env,
          {.run = run_number(rng),
           .piece_bytes = options.image_piece_bytes,
           .election_timeout = options.raft.election_timeout,
           .space = {.self = options.self,
                     .serves_snapshots = true,
                     .obstacle = [this] { return obstacle_to_reuse(); },
                     .permitted = [this](const ReusePermit& permit) { close_for_reuse(permit); }}},
          [this](const NodeId& to, wire::FrameBody body) { consensus.post(to, std::move(body)); },
          [this](auto fetched) {
            if (!failed) installer.fetched(std::move(fetched));
          }),
      installer(env, applier, images, snapshotter,
                {.reopen = [this] { end({End::Kind::reopen, {}}); }, .failed = on_failure()}),
      staging_cleaner(env,
                      [this] { return is_in_touch() && !fetcher.busy() && !installer.busy(); }),
      reads(env, {options.secure_random, rng.derive("reads")}, run_number(rng), consensus, proposer,
            applier, read_pool),
      forwarder(env, options.self, run_number(rng), storage.recovered.hard.term, consensus),
      step_server(env, options.streams, options.raft, nonce(rng, "owner"), consensus, proposer,
                  reads, std::bind_front(&Streams::on_aborted, &streams)),
      streams(env, options.streams, {options.secure_random, rng.derive("streams")},
              {options.self, nonce(rng, "owner"), consensus, applier, reads, read_pool, forwarder,
               step_server, step_link, [this] { return out_of_service(); },
               [this] { return is_lagging(); }, [this] { return serves_session_reads(); }}),
      readiness(env, reads, applier, consensus),
      membership(env, options, consensus, proposer),
      joiner(env, options, is_new, nonce(rng, "joiner"), consensus,
             {.change_self = [this](raft::Member member) { change_self(std::move(member)); },
              .failed = on_failure(),
              .removed =
                  [this](Error error) {
                    env.log.write(LogLevel::error, "node", error.text);
                    end({End::Kind::removed, std::move(error)});
                  }}),
      claims(env, options, vote->cluster(), nonce(rng, "claims"), consensus, [this] { claimed(); }),
      founding(env, options, is_new, run_number(rng), nonce(rng, "founding"), consensus,
               {.join = [this](TimePoint give_up) { joiner.join_by(give_up); },
                .founded =
                    [this](bool alone) {
                      if (alone) claims.founded_alone();
                      joiner.founded();
                      joiner.start();
                    },
                .is_called = [this] { return claims.is_called(); },
                .failed = on_failure()}),
      handover(env, kHandoverId, 2 * options.raft.election_timeout, consensus),
      directory(env, options,
                {.room = [this] { return room.own(); },
                 .report = [this] { return preference.report(); },
                 .reported = [this](const auto& report) { preference.on_report(report); }},
                consensus),
      room(env, options.self, consensus, *database, directory,
           std::bind_front(&Snapshotter::note_free_space, &snapshotter)),
      agreement(env, options, consensus, directory, membership),
      preference(env, options.self, options.preference_pause,
                 {consensus, directory, handover, proposer.execution(), step_server,
                  [this] { return health(); }, [this] { admit_writes(); }}),
      doorkeeper(env),
      vigil(env, consensus, applier, proposer, [this] { return waits_for(); }),
      scrubber(env, options.scrub_interval, rng.derive("scrub"), consensus, *log, *vote, *database,
               scrubber_listener()) {
  proposer.execution().record_in(statistics);
  read_pool.record_in(statistics);
}

void Node::State::start(ServeForwardFn serve_in, std::function<void(End)> ended_in) {
  serve = std::move(serve_in);
  ended = std::move(ended_in);
  consensus.start();
  claims.start();
  founding.start();
  if (!founding.is_looking()) joiner.start();
  const bool may_join = options.may_join || !options.join.empty();
  if (is_new && !founding.is_looking() && !may_join)
    fail({Errc::refused, "a new read replica cannot bootstrap a cluster: start it with -join"});
  if (options.names != nullptr)
    dns_discovery.emplace(env, options, nonce(rng, "discovery"), consensus, founding, joiner)
        .start();
  if (options.leader_key != nullptr) {
    const auto in_service = [this] { return !out_of_service(); };
    key_discovery.emplace(env, options, consensus, founding, joiner, in_service).start();
  }
  if (options.archive != nullptr)
    archiver.emplace(
        ArchiveParts{env, *options.archive, consensus, applier, snapshotter, *database,
                     options.raft.election_timeout, rng.derive("archive"),
                     [this] { return !failed && !out_of_service() && !proposer.awaits_restore(); },
                     [this] { return lag.current_at(applier.applied()); }, on_failure()});
  directory.start();
  room.start();
  if (const auto at = database->status(); at.applied > LogIndex{})
    comparison.applied(at.applied, at.hash);
  comparison.start();
  agreement.start();
  preference.status_changed();
  vigil.start();
  scrubber.start();
  staging_cleaner.postpone();
  applier.poke();
}

Consensus::Listener Node::State::consensus_listener() {
  return {.accepted = [this](const auto& a) { accepted(a); },
          .refused = [this](const auto& r) { refused(r); },
          .read_granted =
              [this](const auto& g) {
                if (membership.owns(g.id)) return membership.granted(g);
                reads.granted(g);
              },
          .apply_more = [this] { applier.poke(); },
          .status_changed = [this] { status_changed(); },
          .disk_idle = [this] { proposer.disk_idle(); },
          .image_wanted =
              [this](const auto& wanted) {
                can_tell_lag = true;
                staging_cleaner.postpone();
                if (!installer.busy()) fetcher.fetch(wanted.from, wanted.at.index);
              },
          .contradicted = [this] { contradict(); },
          .space = [this](bool space) { space_changed(log_full, space); },
          .frame =
              [this](wire::Track track, FreightReceiver::Portion portion,
                     std::function<void()> heeded) {
                receive_long(track, std::move(portion), std::move(heeded));
              },
          .failed = on_failure()};
}

Applier::Listener Node::State::applier_listener() {
  return {.applied = [this](raft::Position at) { proposer.applied(at); },
          .applying =
              [this](std::span<const raft::Entry> entries) {
                reads.will_apply(entries.back().index);
                forwarder.committed(entries);
              },
          .stands = [this](LogIndex at, std::uint64_t hash) { comparison.applied(at, hash); },
          .job_done =
              [this] {
                applied_at = env.clock.now();
                if (archiver) archiver->applied(applier.applied());
                snapshotter.poke();
                admit_writes();
                proposer.execution().poke();
              },
          .space = [this](bool space) { space_changed(database_full, space); },
          .failed = on_failure(),
          .stuck = [this](std::string why) { stop_applying(std::move(why)); },
          .may_apply = [this](bool begins_run) { return snapshotter.may_apply(begins_run); }};
}

void Node::State::stop_applying(std::string why) {
  if (consensus.core().membership().members.size() == 1)
    return fail({Errc::refused, why + ". Restore the data directory from a backup"});
  stuck_why = why;
  env.log.write(LogLevel::error, "node", out_of_service()->text);
  comparison.stuck_at(applier.applied().next(), std::move(why));
}

std::function<void(Error)> Node::State::on_failure() {
  return [this](Error error) { fail(std::move(error)); };
}

void Node::State::status_changed() {
  const bool leads = consensus.core().role() == raft::Role::leader;
  if (was_leader && !leads) proposer.leadership_lost();
  was_leader = leads;
  if (leads) joiner.elected();
  membership.status_changed();
  agreement.status_changed();
  readiness.poke();
  forwarder.status_changed();
  step_server.status_changed();
  streams.status_changed();
  reads.status_changed();
  handover.status_changed();
  preference.status_changed();
}

void Node::State::fail(Error error) {
  env.log.write(LogLevel::error, "node", error.text);
  const bool damaged = error.code == Errc::corrupt;
  end({damaged ? End::Kind::repair : End::Kind::failed, std::move(error)});
}

// The node's turns may still run until the owner destroys it; nothing is acknowledged any more
// because the lane that failed completes nothing.
void Node::State::end(End end) {
  if (failed) return;
  failed = true;
  env.turns.post(life.guard([this, end = std::move(end)] { ended(end); }));
}

// A node without room for writes is no leader for a cluster that has others; alone it goes on to
// serve reads.
void Node::State::space_changed(bool& full, bool space) {
  full = !space;
  const bool any = log_full || database_full;
  admit_writes();
  env.log.write(LogLevel::warning, "node",
                any ? "the disk is full: writes are refused until space is freed in the data "
                      "directory's file system"
                    : "the disk has space again; accepting writes");
  if (any && consensus.core().membership().voter_count() > 1) consensus.resign();
}

// Whether new writes are taken.
void Node::State::admit_writes() {
  std::optional<Error> reason;
  if (snapshotter.wal_stays_full())
    reason = {Errc::busy,
              "the WAL is full (twice -db-wal-max-size): writes are refused until a checkpoint "
              "empties it, which long-running reads can delay; try again later"};
  if (log_full || database_full) reason = {Errc::no_space, "the disk is full"};
  proposer.close(std::move(reason));
  proposer.pause(snapshotter.wal_is_full() || preference.holds_writes());
}

std::optional<Duration> Node::State::oldest_wal_reader() const {
  const auto transfer = images.is_pinned() ? std::optional(kLongReadAge()) : std::nullopt;
  return std::max({read_pool.oldest_long_read(), streams.oldest_snapshot(), transfer});
}

void Node::State::drain_changed(bool is_active) {
  read_pool.hold_long_reads(is_active);
  streams.hold_snapshots(is_active);
  if (!is_active) applier.poke();
}

// Disks of a quorum have gone back, or were lost, and their new history is another one. Which of
// the two counts only people can say.
void Node::State::contradict() {
  if (std::exchange(contradicted, true)) return;
  hold.emplace(consensus);
  env.log.write(LogLevel::error, "node", out_of_service()->text);
}

// Its log is as good as any, but what it made of it is not. It is no node again before an image has
// taken the database's place, whatever happens to the process meanwhile.
void Node::State::condemn(std::string why) {
  condemned_why = std::move(why);
  const Error error = *out_of_service();
  env.log.write(LogLevel::error, "node", error.text);
  if (consensus.core().role() == raft::Role::leader) consensus.resign();
  env::run_on(
      env.lanes, {env::LaneKind::image, 0}, [this] { return database->condemn(); },
      life.guard([this, error](Status condemned) {
        if (!condemned) return fail(std::move(condemned).error());
        end({End::Kind::repair, error});
      }));
}

std::string Node::State::obstacle_to_reuse() const {
  if (consensus.identity().is_recovering() && !LOCKSTEP_BUG(reuse_during_recovery))
    return kRecoveryObstacle;
  // Its database may hold writes that the others have lost.
  if (is_cast_out()) return "this node is out of service";
  const auto& members = consensus.core().membership().members;
  const auto is_peer = [this](const raft::Member& member) { return member.id != options.self; };
  return std::ranges::any_of(members, is_peer) ? "" : "this node's log names no other node";
}

// A new leader may have sent the missing entries while the members were asked.
void Node::State::close_for_reuse(const ReusePermit& permit) {
  if (installer.busy() || !condemned_why.empty() || applier.applied() >= permit.confirmed) return;
  end({End::Kind::reuse,
       {Errc::no_space, "the snapshot does not fit beside the database"},
       permit});
}

Scrubber::Listener Node::State::scrubber_listener() {
  return {.may_work = [this] { return !failed && !installer.busy() && condemned_why.empty(); },
          .may_leave = [this] { return can_be_spared(); },
          .damaged =
              [this](Error error) {
                if (consensus.core().role() == raft::Role::leader) consensus.resign();
                fail(std::move(error));
              },
          .forget_log = [this] { snapshotter.snapshot(0, [](const Result<bool>&) {}); },
          .failed = on_failure()};
}

bool Node::State::can_be_spared() const {
  const auto& members = consensus.committed_membership();
  std::size_t others = 0;
  std::size_t voters = 0;
  for (const auto& member : members.members) {
    if (member.id == options.self || !directory.reachable(member.id)) continue;
    ++others;
    if (member.voter) ++voters;
  }
  // Two cannot go on one by one, whatever is done.
  const std::size_t needed = std::min(members.quorum(), members.voter_count() - 1);
  return others > 0 && (!members.is_voter(options.self) || voters >= needed);
}

void Node::State::claimed() {
  founding.give_up();
  env.log.write(LogLevel::error, "node", out_of_service()->text);
}

// A leader that has moved asks nobody but itself. What fails is tried again when it looks again.
void Node::State::change_self(raft::Member member) {
  if (std::exchange(changes_itself, true)) return;
  membership.change_itself(std::move(member), life.guard([this](const Status& status) {
    changes_itself = false;
    if (!status && status.error().code == Errc::refused) joiner.on_refusal(status.error().text);
  }));
}

void Node::State::accepted(const raft::Accepted& a) {
  // What becomes of a handover, status_changed() sees.
  if (membership.owns(a.id)) membership.accepted(a);
}

void Node::State::refused(const raft::Refused& r) {
  if (handover.owns(r.id)) return handover.refused(r);
  if (membership.owns(r.id)) return membership.refused(r);
  if (reads.owns(r.id)) reads.refused(r);
}

}  // namespace lockstep::node
