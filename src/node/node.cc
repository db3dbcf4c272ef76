#include "node/node.h"

#include <utility>

#include "base/check.h"
#include "node/startup/adoption.h"
#include "node/startup/belonging.h"
#include "node/startup/migration.h"
#include "node/startup/recovery.h"
#include "node/startup/small_disk.h"
#include "node/state.h"
#include "raft/well_formed.h"
#include "sql/fingerprint.h"
#include "storage/inventory.h"

namespace lockstep::node {
namespace {

Error about(std::string_view what, Error error) {
  return {error.code, std::string(what) + ": " + error.text};
}

// A recovery may go on without the vote file that is lost. The new one does not say since when this
// node is a member, and with that it would be taken for a former one: its log says so, too.
Status tell_vote_since(const NodeId& self, Storage& storage) {
  storage::VoteFile& vote = *storage.vote;
  const bool is_new = vote.cluster() == storage::VoteFile::Cluster{} &&
                      vote.since() == raft::Position{} && vote.fence() == raft::Position{};
  const raft::Membership& newest = newest_membership(storage.recovered);
  const raft::Member* member = newest.find(self);
  if (!is_new || member == nullptr || member->since == raft::Position{}) return {};
  return vote.store_admission({.fence = {}, .since = member->since}, newest.cluster);
}

// A single frame could take a node of 0.1.0 to the last term of all, and no leader is elected
// there.
Status forget_impossible_term(Storage& storage) {
  if (storage.vote->state().term <= raft::kTermMax) return {};
  return storage.vote->correct({.term = raft::kTermAfterLie, .vote = std::nullopt});
}

Status open_log(env::Disk& disk, const NodeOptions& options, const storage::DurableState& durable,
                OwnLog own, Storage& storage) {
  auto vote = storage::VoteFile::open(disk, options.self);
  if (!vote) return std::unexpected(about("vote file", std::move(vote).error()));
  if (own.has_forgotten) {
    TRY((*vote)->store_forgot_in(newest_membership(own.replayed.recovered).cluster));
    TRY(storage::remove_commit_mark(disk));
  }
  storage::LogOptions log_options = options.log;
  log_options.durable = storage::covered_by(durable);
  auto log = storage::RaftLog::open(disk, log_options, std::move(own.replayed));
  if (!log) return std::unexpected(about("raft log", std::move(log).error()));
  storage.vote = std::move(*vote);
  storage.log = std::move(log->log);
  storage.recovered = std::move(log->recovered);
  TRY(forget_impossible_term(storage));
  const auto& terms = storage.recovered.terms;
  // Legal: a recovery goes on without the vote file that is lost.
  if (!terms.empty() && terms.back() > storage.vote->state().term)
    TRY(storage.vote->store({.term = terms.back(), .vote = std::nullopt}));
  if (options.recover_members) TRY(tell_vote_since(options.self, storage));
  storage.recovered.hard = storage.vote->state();
  storage.recovered.fence = storage.vote->fence();
  return {};
}

Status open_database(env::Env env, const NodeOptions& options, Storage& storage) {
  auto database = sql::Database::open(env.disk, options.database);
  if (!database && database.error().code == Errc::corrupt)
    TRY(storage::check_damaged_database(env.disk, sql::sqlite_build().version_number));
  if (!database) return std::unexpected(about("database", std::move(database).error()));
  storage.database = std::move(*database);
  for (unsigned i = 0; i < env.lanes.read_lanes() + env.lanes.long_read_lanes(); ++i) {
    TRY_ASSIGN(auto reader, storage.database->new_reader());
    storage.readers.push_back(std::move(reader));
  }
  return {};
}

// The database came as an image, and the log is not one that leads there: it begins anew behind it.
// What the log held above was never committed, or is in the image.
Status begin_log_at_image(const storage::DurableState& state, Storage& storage) {
  auto membership = raft::decode_membership(state.image_membership);
  if (!membership) return std::unexpected(about("manifest", std::move(membership).error()));
  const raft::Position at{state.index, state.term};
  TRY(storage.log->reset(at, *membership));
  raft::Recovered recovered;
  recovered.hard = std::move(storage.recovered.hard);
  recovered.fence = storage.recovered.fence;
  recovered.base = at;
  recovered.base_membership = std::move(*membership);
  storage.recovered = std::move(recovered);
  return {};
}

Result<OwnLog> read_and_migrate(env::Env env, const NodeOptions& options,
                                const std::optional<storage::DurableState>& found) {
  env::Disk& disk = env.disk;
  const storage::DurableState durable = found.value_or(storage::DurableState{});
  TRY_ASSIGN(auto log, read_log_that_belongs(disk, options, durable));
  if (!found || durable.page_sum) return log;
  TRY_ASSIGN(const auto migrated, migrate_alone(disk, options, durable, log.replayed));
  TRY_ASSIGN(auto after, read_log_that_belongs(disk, options, migrated));
  if (!after.replayed.tail) storage::report_tail(env.log, log.replayed);
  return after;
}

Status check_agreement(Storage& storage) {
  const storage::DurableState state = storage.database->durable();
  const bool from_image =
      !state.image_membership.empty() && state.index >= storage.recovered.base.index;
  // A log that holds the image's last entry goes on: what it has above may be promised.
  if (from_image && !log_holds(storage.recovered, {state.index, state.term}))
    TRY(begin_log_at_image(state, storage));
  TRY(check_reach(storage.recovered, state.index));
  storage.recovered.commit = state.index;
  return {};
}

// What the log says must be of the cluster that let this node in.
Status check_cluster(Storage& storage) {
  auto kept = storage.vote->cluster();
  const ClusterId logged = newest_membership(storage.recovered).cluster;
  if (kept.id.is_nil() || logged.is_nil() || logged == kept.id || logged == kept.recovered_from)
    return {};
  // It was let in, and its log is still of before that: of before a recovery, maybe, which gave the
  // cluster another name.
  const raft::Position fence = storage.recovered.fence;
  const bool behind =
      fence.index > storage.recovered.base.index && !log_holds(storage.recovered, fence);
  if (behind) return {};
  if (!is_name_by_recovery(kept.recovery, logged))
    return fail(Errc::refused,
                "the data directory has files from two clusters: the Raft log is from cluster " +
                    to_string(logged) + " and the vote file from cluster " + to_string(kept.id) +
                    std::string(storage::kWayOut));
  // The same file was given a second time, and this node went through the first recovery by its log
  // only.
  kept.id = logged;
  return storage.vote->store_cluster(kept);
}

}  // namespace

ClusterSettings own_settings(const NodeOptions& options) {
  return {.version = options.versions.max, .foreign_keys = options.database.foreign_keys};
}

Result<std::unique_ptr<Node>> Node::open(env::Env env, NodeOptions options) {
  CHECK(!options.self.value.empty());
  CHECK(!options.new_cluster.is_nil());
  TRY_ASSIGN(auto found, storage::check_folder(env.disk, options.recover_members.has_value()));
  if (const auto space = env.disk.space()) options = fitted_to(*space, std::move(options));
  TRY(adopt_database(env.disk, options, found));
  TRY_ASSIGN(auto log, read_and_migrate(env, options, found));
  const bool is_old = log.replayed.has_commands;
  Storage storage;
  TRY(open_database(env, options, storage));
  storage::report_tail(env.log, log.replayed);
  TRY(open_log(env.disk, options, storage.database->durable(), std::move(log), storage));
  TRY(check_agreement(storage));
  if (is_old) TRY(drop_old_entries(env.log, storage));
  TRY(options.recover_members ? recover(*options.recover_members, options.new_cluster, storage)
                              : end_recovery(storage));
  TRY(check_cluster(storage));
  TRY(storage.vote->store_newest(storage.log->newest()));
  return std::unique_ptr<Node>(
      new Node(std::make_unique<State>(env, std::move(options), std::move(storage))));
}

Node::Node(std::unique_ptr<State> state) : state_(std::move(state)) {}
Node::~Node() = default;

void Node::start(ServeForwardFn serve, std::function<void(End)> ended) {
  state_->start(std::move(serve), std::move(ended));
}

bool Node::receive(std::string_view frame) {
  return state_->receive(wire::decode_frame(frame, state_->options.versions.max));
}

void Node::write(std::string command, AnswerFn done, std::shared_ptr<sql::Demand> client,
                 std::optional<wire::AttemptId> attempt) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  state_->proposer.write(std::move(command), std::move(done), std::move(client), attempt);
}

void Node::set_stopping() {
  state_->streams.set_stopping();
  state_->joiner.set_stopping();
  state_->preference.set_stopping();
}

Streams& Node::streams() {
  return state_->streams;
}

std::vector<RequestStatus> Node::writes() const {
  return state_->proposer.writes();
}

bool Node::cancel_write(std::uint64_t id) {
  return state_->proposer.cancel(id);
}

sql::StatementStatistics& Node::statistics() {
  return state_->statistics;
}

const sql::StatementStatistics& Node::statistics() const {
  return state_->statistics;
}

std::vector<RequestStatus> Node::slow_reads() const {
  return state_->read_pool.slow_reads();
}

bool Node::cancel_read(std::uint64_t id) {
  return state_->read_pool.cancel(id);
}

void Node::read(ReadLevel level, std::string command, Duration wait, AnswerFn done,
                ReadTerms terms) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  state_->reads.read(level, std::move(command), wait, std::move(terms), std::move(done));
}

void Node::when_applied(LogIndex index, Duration wait, std::move_only_function<void(bool)> done) {
  state_->applier.when_applied(index, state_->env.clock.now() + wait, std::move(done));
}

void Node::classify(std::string command, std::shared_ptr<sql::Demand> demand, ClassifiedFn done) {
  state_->read_pool.classify(std::move(command), std::move(demand), std::move(done));
}

void Node::aside(std::move_only_function<void()> work, std::move_only_function<void()> done) {
  state_->compute_pool.run(std::move(work), std::move(done));
}

void Node::discard(sql::CommandResult result) {
  state_->proposer.discard(std::move(result));
}

void Node::forward(wire::Forward request, Duration timeout, ForwardFn done,
                   std::shared_ptr<sql::Demand> demand, ForwardLimit limit) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  state_->forwarder.forward(std::move(request), timeout, limit, std::move(demand), std::move(done));
}

void Node::attempt(wire::Forward request, AttemptTerms terms, AttemptFn done) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  request.kind = wire::ForwardKind::attempt;
  state_->forwarder.attempt(std::move(request), std::move(terms), std::move(done));
}

void Node::forward_to(const NodeId& owner, wire::Forward request, Duration timeout, ForwardFn done,
                      std::shared_ptr<sql::Demand> demand) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  state_->forwarder.forward_to(owner, std::move(request), timeout, std::move(demand),
                               std::move(done));
}

wire::ClusterVersion Node::cluster_version() const {
  return state_->consensus.cluster_version();
}

ClusterId Node::cluster_id() const {
  const ClusterIdentity& identity = state_->consensus.identity();
  return identity.is_recovering() ? ClusterId{} : identity.cluster();
}

bool Node::was_recovered() const {
  return !state_->consensus.identity().recovered_from().is_nil();
}

std::optional<Duration> Node::leaderless_for() const {
  return state_->forwarder.leaderless_for();
}

void Node::change_membership(NodeId id, std::optional<raft::Member> member,
                             std::move_only_function<void(Status)> done) {
  state_->membership.change(std::move(id), std::move(member), std::move(done));
}

void Node::remove_member(const NodeId& id, bool force, std::move_only_function<void(Status)> done) {
  // Where replicas differ and nobody can tell who is right, this is how an operator decides.
  if (state_->is_cast_out()) return done(std::unexpected(std::move(*state_->out_of_service())));
  state_->membership.remove(id, force, std::move(done));
}

void Node::change_settings(SettingsChange change, std::move_only_function<void(Status)> done) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  if (change.preferred_leaders) done = state_->preference.resume_after(std::move(done));
  state_->agreement.change_settings(std::move(change), std::move(done));
}

void Node::record_restore(bool failed, std::optional<bool> foreign_keys,
                          std::move_only_function<void(Status)> done) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  state_->agreement.record_restore(failed, foreign_keys, std::move(done));
}

void Node::raise_version(wire::ClusterVersion version, std::move_only_function<void(Status)> done) {
  if (auto error = state_->out_of_service()) return done(std::unexpected(std::move(*error)));
  state_->agreement.raise_version(version, std::move(done));
}

void Node::recovery_finished() {
  state_->consensus.identity().end_recovery();
}

void Node::meet(const std::vector<std::string>& addresses) {
  state_->founding.meet(addresses);
  state_->joiner.meet(addresses);
}

void Node::transfer_leadership(std::optional<NodeId> target,
                               std::move_only_function<void(Status)> done) {
  state_->preference.transfer_on_request(std::move(target), std::move(done));
}

void Node::snapshot(std::optional<std::uint64_t> keep,
                    std::move_only_function<void(Result<bool>)> done) {
  state_->snapshotter.snapshot(keep, std::move(done));
}

void Node::hash_at(std::optional<LogIndex> index, Duration wait,
                   std::move_only_function<void(Result<wire::HashPoint>)> done) {
  state_->hash_at(index, wait, std::move(done));
}

void Node::probe_members(std::move_only_function<void(const Answered&)> done) {
  state_->directory.probe(std::move(done));
}

void Node::end_reads() {
  state_->read_pool.retire();
  state_->proposer.execution().shut_down();
}

NodeStatus Node::status() const {
  return state_->status();
}
std::optional<TimePoint> Node::current_at() const {
  return state_->lag.current_at(applied());
}
const raft::Core& Node::core() const {
  return state_->consensus.core();
}
LogIndex Node::applied() const {
  return state_->applier.applied();
}
wire::HashPoint Node::newest_hash() const {
  return state_->comparison.newest();
}
bool Node::is_ready() const {
  return state_->is_ready();
}
bool Node::is_removed() const {
  return state_->joiner.was_removed();
}
std::uint64_t Node::wal_bytes() const {
  return state_->snapshotter.wal_bytes();
}
LogIndex Node::durable() const {
  return state_->snapshotter.durable();
}
std::uint64_t Node::snapshots() const {
  return state_->snapshotter.made();
}

}  // namespace lockstep::node
