#include "node/health/repair.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "sql/database.h"
#include "storage/known_members.h"
#include "storage/log/log_replay.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/vote_file.h"
#include "wire/frames.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kRepairRetryInterval{"repair_retry_interval", milliseconds(500)};
constexpr Tunable<std::size_t> kAsksMax{"repair_open_requests",
                                        64};  // an answer may take many intervals to come
constexpr std::size_t kMeetingPlacesMax = 64;
constexpr std::size_t kRepairPeersMax = 256;
// A peer that is silent for this long may have moved since it sent its last message.
constexpr Duration kRepairPeerSilenceMax = seconds(5);
constexpr Tunable<Duration> kFedByAPieceFor{"repair_chunk_timeout", seconds(3)};

struct Found {
  storage::Covered durable;
  Result<std::optional<storage::LogDamage>> damage;
};

// What the log lacks, given what the database holds.
Found look_at_log(env::Disk& disk) {
  storage::Covered durable;
  if (const auto manifest = storage::look_at_manifest(disk); manifest && *manifest)
    durable = storage::covered_by(**manifest);
  auto damage = storage::find_log_damage(disk, durable);
  return {std::move(durable), std::move(damage)};
}

}  // namespace

Repair::Repair(env::Env env, const NodeOptions& options)
    : env_(env),
      self_(options.self),
      raft_addr_(options.raft_addr),
      run_(static_cast<std::uint32_t>(Rng(options.seed).derive("repair").next())),
      newest_version_(options.versions.max),
      peers_are_given_(options.recover_members.has_value()),
      fetcher_(
          env,
          {.run = run_,
           .piece_bytes = options.image_piece_bytes,
           .election_timeout = options.raft.election_timeout,
           .space = {.self = options.self,
                     .obstacle = [this] { return obstacle_to_reuse(); },
                     .permitted = [this](const ReusePermit& permit) { reuse_database(permit); }}},
          [this](const NodeId& to, wire::FrameBody body) { post(to, std::move(body)); },
          [this](auto fetched) { image_fetched(std::move(fetched)); }),
      freight_(
          env, {.run = run_, .piece_bytes = options.piece_bytes},
          {.post = [this](const NodeId& to, wire::FrameBody body) { post(to, std::move(body)); },
           .alive = [this](const NodeId&,
                           Term) { fed_until_ = env_.clock.now() + kFedByAPieceFor(); },
           .arrived =
               [this](wire::Track, FreightReceiver::Portion portion,
                      std::function<void()> unpacked) {
                 unpack(std::move(portion), std::move(unpacked));
               },
           .term = [] { return Term{}; }}),
      last_id_(std::uint64_t{run_} << 32),
      ticker_(env, kRepairRetryInterval(), [this] { go_on(); }),
      overdue_(env, "repair") {
  meet(options.join);
  if (options.names == nullptr) return;
  name_poller_.emplace(env, *options.names, [this](const env::NameService::Addresses& answer) {
    if (!answer) return;
    meeting_places_.clear();
    meet(*answer);
  });
}

Repair::~Repair() = default;

Result<std::unique_ptr<Repair>> Repair::plan(env::Env env, const NodeOptions& options,
                                             bool damaged_database, Error original) {
  std::unique_ptr<Repair> repair(new Repair(env, options));
  TRY_ASSIGN(const raft::Membership known, storage::known_members(env.disk));
  TRY(check_stored_version(known, options.versions));
  repair->cluster_ = known.cluster;
  // Of those who go on after the quorum was lost each is asked where the file says it is.
  for (const auto& member : options.recover_members.value_or(known).members)
    if (member.id != options.self) repair->peers_.push_back({member.id, member.address});
  if (repair->peers_.empty()) return std::unexpected(std::move(original));

  // Nobody else knows what this node has voted. Whatever else is damaged, it stays down; to open a
  // vote file that is missing would make one that has promised nothing.
  TRY_ASSIGN(const auto names, env.disk.list());
  if (std::ranges::find(names, storage::VoteFile::kName) == names.end())
    return std::unexpected(std::move(original));
  TRY_ASSIGN(const auto vote, storage::look_at_vote(env.disk));
  TRY(storage::check_owner(vote.owner, options.self));
  repair->since_ = vote.since;
  // What the log can be read for may be of before the last recovery.
  const auto& kept = vote.cluster;
  repair->is_recovering_ = kept.recovering || options.recover_members.has_value();
  if (kept.recovering) repair->cluster_ = kept.recovered_from;
  if (!kept.id.is_nil()) repair->cluster_ = kept.id;
  if (original.code == Errc::needs_migration) {
    TRY(repair->plan_migration(options));
    return repair;
  }
  TRY(storage::VoteFile::open(env.disk, options.self));
  // A start that met damage has written nothing, and the log is about to rely on the manifest.
  if (storage::look_at_manifest(env.disk)) TRY(storage::Manifest::open(env.disk));
  auto found = look_at_log(env.disk);
  if (!found.damage) return std::unexpected(std::move(found.damage).error());
  repair->durable_ = found.durable;
  repair->damage_ = std::move(*found.damage);
  repair->database_damaged_ = damaged_database;
  if (!damaged_database) {
    auto opened = sql::Database::open(env.disk, options.database);
    if (!opened && opened.error().code != Errc::corrupt)
      return std::unexpected(std::move(opened).error());
    repair->database_damaged_ = !opened;
  }
  storage::LogOptions log_options = options.log;
  log_options.durable = found.durable;
  if (!repair->damage_) {
    // An image must lead on to where this log begins.
    TRY_ASSIGN(auto replayed, storage::replay_log(env.disk, found.durable));
    storage::report_tail(env.log, replayed);
    auto log = storage::RaftLog::open(env.disk, log_options, std::move(replayed));
    if (!log) return std::unexpected(std::move(log).error());
    repair->least_ = std::max(log->recovered.base.index, LogIndex{1});
    const LogIndex durable = found.durable.index;
    const bool behind = durable < log->recovered.base.index;
    const bool beyond = durable > log->recovered.base.index + log->recovered.terms.size();
    if (beyond && !repair->database_damaged_) return std::unexpected(std::move(original));
    if (behind) repair->database_damaged_ = true;
  } else {
    // A damaged log does not show where it begins, but it leads on from the last snapshot.
    repair->least_ = found.durable.index;
  }
  // With nothing to mend, opening would fail again as it did, and so for ever.
  if (!repair->damage_ && !repair->database_damaged_) return std::unexpected(std::move(original));
  // These names are what reuse_database_file() leaves.
  repair->is_only_stale_ = !repair->damage_ && !damaged_database &&
                           std::ranges::find(names, sql::kMainName) == names.end() &&
                           std::ranges::find(names, sql::kStagedMain) != names.end();
  return repair;
}

void Repair::start(DoneFn done, Duration pause) {
  done_ = std::move(done);
  if (migration_) {
    env_.log.write(LogLevel::info, "migration",
                   "waiting for the other nodes, because " + migration_->obstacle());
    return ticker_.poke();
  }
  if (is_only_stale_) return ticker_.poke();
  env_.log.write(
      LogLevel::warning, "repair",
      damage_ ? "requesting the damaged Raft log entries from other nodes: " + damage_->text
              : std::string("requesting a snapshot from other nodes to replace the database"));
  if (pause == Duration::zero()) return ticker_.poke();
  env_.turns.at(env_.clock.now() + pause, life_.guard([this] { ticker_.poke(); }));
}

bool Repair::receive(std::string_view bytes) {
  auto frame = wire::decode_frame(bytes, newest_version_);
  if (!frame || frame->to != self_ || finished_) return false;
  // A cluster of release 8a8b329 gets its ID from the first leader after the migration.
  if (migration_ && cluster_.is_nil() &&
      std::ranges::find(peers_, frame->from, &Peer::id) != peers_.end())
    cluster_ = frame->cluster;
  if (frame->cluster != cluster_ || !note_sender(*frame)) return false;
  if (migration_) on_migration_frame(*frame);
  if (auto* reply = std::get_if<wire::ImageReply>(&frame->body))
    fetcher_.on_reply(frame->from, std::move(*reply));
  if (auto* reply = std::get_if<wire::LogReply>(&frame->body)) on_entries(std::move(*reply));
  if (auto* piece = std::get_if<wire::Piece>(&frame->body);
      piece != nullptr && piece->track == wire::Track::requests)
    freight_.on_piece(frame->from, std::move(*piece));
  return true;
}

// False: it is no peer. All that this folder knows may have been replaced by others since, who know
// the name of the cluster.
bool Repair::note_sender(const wire::Frame& frame) {
  if (frame.reply_to.empty() || frame.from == self_) return false;
  auto peer = std::ranges::find(peers_, frame.from, &Peer::id);
  if (peer == peers_.end()) {
    if (peers_are_given_ || cluster_.is_nil() || peers_.size() >= kRepairPeersMax) return false;
    peer = peers_.insert(peer, {frame.from, {}});
  }
  peer->address = frame.reply_to;
  peer->heard_at = env_.clock.now();
  using Kind = wire::ImageReply::Kind;
  const auto* reply = std::get_if<wire::ImageReply>(&frame.body);
  if (reply != nullptr && (reply->kind == Kind::piece || reply->kind == Kind::same))
    peer->chunk_at = peer->heard_at;
  return true;
}

void Repair::unpack(FreightReceiver::Portion portion, std::function<void()> unpacked) {
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [portion = std::move(portion)]() mutable {
        return wire::decode_frame(join(std::move(portion)));
      },
      life_.guard([this, unpacked = std::move(unpacked)](Result<wire::Frame> frame) {
        unpacked();
        fed_until_ = {};
        auto* const reply = frame ? std::get_if<wire::LogReply>(&frame->body) : nullptr;
        if (reply != nullptr && !finished_) on_entries(std::move(*reply));
      }));
}

void Repair::meet(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    const bool known = std::ranges::find(meeting_places_, address) != meeting_places_.end();
    if (!known && address != raft_addr_ && meeting_places_.size() < kMeetingPlacesMax)
      meeting_places_.push_back(address);
  }
}

// Whoever listens there says who it is.
void Repair::look_for_the_moved() {
  const auto is_in_contact = [now = env_.clock.now()](const Peer& peer) {
    return peer.heard_at && now - *peer.heard_at < kRepairPeerSilenceMax;
  };
  if (std::ranges::all_of(peers_, is_in_contact)) return;
  if (name_poller_) name_poller_->poll();
  for (const std::string& address : meeting_places_) send(address, {}, wire::ProbeAsk{1});
}

// Looks again at what is still broken, on the lane that owns the log.
void Repair::look() {
  working_ = true;
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0}, [this] { return look_at_log(env_.disk); },
      life_.guard([this](Found found) {
        working_ = false;
        if (!found.damage) return finish(std::unexpected(std::move(found.damage).error()));
        durable_ = std::move(found.durable);
        damage_ = std::move(*found.damage);
        without_ = 0;
        asked_.clear();
        overdue_.over();
        ticker_.poke();
      }));
}

// One step. The ticker sees to it that another one follows, whatever became of the last.
void Repair::go_on() {
  if (finished_) return ticker_.stop();
  if (working_ && LOCKSTEP_BUG(repair_timer_lost)) ticker_.stop();
  if (working_) return;
  look_for_the_moved();
  if (migration_) return migrate();
  if (permit_) return reuse_database(*std::exchange(permit_, std::nullopt));
  // The transfer of a large database is no reason for a warning, and a shortage has its own.
  if (fetcher_.shortage().warning.empty() && !(is_only_stale_ && fetcher_.trouble().empty()))
    overdue_.waits("still waiting for " + waits_for());
  if (!damage_ && !database_damaged_) return finish({});
  const bool nobody_has_them = damage_ && (damage_->count == 0 || without_ >= 2 * peers_.size());
  // What an image says of the log has been looked at already, and more than that no other can say.
  if (nobody_has_them && damage_->image_from <= durable_.index && !durable_.membership.empty())
    return finish(fail(Errc::corrupt,
                       "a snapshot cannot replace the damaged Raft log entries: " + damage_->text));
  if (damage_ && !nobody_has_them) {
    ask_for_entries();
  } else {
    if (damage_) least_ = std::max(least_, damage_->image_from);
    fetch_image();
  }
}

std::string Repair::waits_for() const {
  if (const std::string& shortage = fetcher_.shortage().warning; !shortage.empty())
    return "a snapshot: " + shortage;
  if (migration_) return "";
  // The advice below would send the operator after a fault while the transfer is going well.
  const Peer& source = *std::ranges::max_element(peers_, {}, &Peer::chunk_at);
  if (source.chunk_at && (working_ || env_.clock.now() - *source.chunk_at < kRepairPeerSilenceMax))
    return "the rest of the snapshot from node " + source.id.value +
           ". This node does not vote until then, so keep the other nodes running";
  std::string from;
  for (const Peer& peer : peers_) from += (from.empty() ? "" : ", ") + peer.id.value;
  std::string what = "a snapshot";
  if (damage_) what += " at index " + to_string(damage_->image_from) + " or later";
  if (damage_ && damage_->count > 0)
    what = "the damaged Raft log entries (from index " + to_string(damage_->first) + ", or " +
           what + ")";
  return what + " from one of the nodes " + from +
         ". This node does not vote until it is repaired, so start any of them that is down. If "
         "this node was removed from the cluster, start it with an empty data directory and -join";
}

const Repair::Peer& Repair::next_peer(std::size_t& turn) {
  return peers_[turn++ % peers_.size()];
}

void Repair::ask_for_entries() {
  if (env_.clock.now() < fed_until_) return;
  asked_.insert(++last_id_);
  if (asked_.size() > kAsksMax()) asked_.erase(asked_.begin());
  post(next_peer(entries_turn_).id, wire::LogAsk{last_id_, damage_->first, damage_->count});
}

void Repair::on_entries(wire::LogReply reply) {
  if (working_ || !damage_ || asked_.erase(reply.id) == 0 || reply.first != damage_->first) return;
  if (reply.entries.size() != damage_->count) {
    ++without_;
    return;
  }
  working_ = true;
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this, durable = durable_, entries = std::move(reply.entries)] {
        return storage::repair_log(env_.disk, durable, entries);
      },
      life_.guard([this](Status status) {
        working_ = false;
        // They are asked for again.
        if (!status && status.error().code == Errc::no_space)
          return env_.log.write(LogLevel::error, "repair",
                                "could not repair the Raft log: " + status.error().text);
        // Refused: that peer's entries are others.
        if (!status && status.error().code != Errc::refused) return finish(std::move(status));
        if (!status) {
          ++without_;
          return;
        }
        env_.log.write(LogLevel::info, "repair",
                       "repaired a batch of the Raft log with entries from another node");
        look();
      }));
}

void Repair::fetch_image() {
  if (fetcher_.busy()) return;
  fetcher_.fetch(next_peer(snapshot_turn_).id, std::max(least_, LogIndex{1}));
}

void Repair::image_fetched(Result<ImageFetcher::Fetched> fetched) {
  if (!fetched) {
    // A peer that was down may have the entries, and without this node it may lack the quorum to
    // commit them and offer a snapshot. So the peers are asked for the entries again.
    without_ = std::min(without_, peers_.size());
    return;
  }
  if (migration_ && (working_ || finished_)) return;
  working_ = true;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [this, image = std::move(*fetched)] {
        return sql::install_image(env_.disk, image.label, image.membership);
      },
      life_.guard([this](Status status) {
        working_ = false;
        const bool again = !status && (status.error().code == Errc::corrupt ||
                                       status.error().code == Errc::no_space);
        if (again)
          return env_.log.write(LogLevel::error, "snapshot",
                                "could not install the snapshot: " + status.error().text);
        if (!status) return finish(std::move(status));
        if (migration_) return finish({});
        database_damaged_ = false;
        has_installed_snapshot_ = true;
        look();
      }));
}

void Repair::finish(Status status) {
  if (std::exchange(finished_, true)) return;
  ticker_.stop();
  env_.turns.post(life_.guard([this, status = std::move(status)] { done_(status); }));
}

void Repair::post(const NodeId& to, wire::FrameBody body) {
  const auto peer = std::ranges::find(peers_, to, &Peer::id);
  if (peer != peers_.end()) send(peer->address, to, std::move(body));
}

void Repair::send(const std::string& address, const NodeId& to, wire::FrameBody body) {
  env_.peers.send(address, wire::encode_frame({.from = self_,
                                               .to = to,
                                               .body = std::move(body),
                                               .reply_to = raft_addr_,
                                               .cluster = cluster_,
                                               .since = since_}));
}

}  // namespace lockstep::node
