#include "node/snapshot/space_gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "node/snapshot/image_pieces.h"
#include "sql/space_errors.h"

namespace lockstep::node {
namespace {

constexpr Duration kRoomCheckInterval = seconds(1);
// Each request makes the source pin a snapshot, so the size of an offer is believed for this long.
constexpr Duration kOfferLifetime = seconds(60);
// Confirmations that take longer to complete are all requested again.
constexpr Duration kConfirmationLifetime = seconds(5);
constexpr Duration kConfirmationGrace = seconds(2);
// A leader repeats its offer with every heartbeat, and a repair waits 10 s for a silent peer.
constexpr Duration kUnwantedAfter = seconds(15);
constexpr Duration kShortageLogInterval = seconds(60);

std::size_t copies_required(const raft::Membership& membership) {
  if (LOCKSTEP_BUG(reuse_trusts_source)) return 1;
  const std::size_t voters = membership.voter_count();
  return std::max<std::size_t>(2, voters + 1 - std::min(voters, membership.quorum()));
}

std::string snapshot_text(const sql::ImageLabel& label) {
  return fmt::format("the snapshot at index {} ({})", label.state.index.value,
                     sql::disk_size_text(label.main_bytes + label.wal_bytes));
}

}  // namespace

SpaceGate::SpaceGate(env::Env env, Options options, PostFn post)
    : env_(env),
      options_(std::move(options)),
      post_(std::move(post)),
      ticker_(env, kRoomCheckInterval, [this] { tick(); }) {}

void SpaceGate::hold(Offer offer, const SnapshotRoom& room) {
  wanted_at_ = env_.clock.now();
  held_ = Held{.offer = std::move(offer), .since = wanted_at_};
  ticker_.start();
  judge(room);
}

std::optional<LogIndex> SpaceGate::admit(LogIndex least) {
  wanted_at_ = env_.clock.now();
  if (held_) return std::nullopt;
  return wanted_at_ < floor_until_ ? std::max(least, floor_) : least;
}

void SpaceGate::clear() {
  held_.reset();
  floor_ = {};
  shortage_ = {};
  ticker_.stop();
}

void SpaceGate::tick() {
  const TimePoint now = env_.clock.now();
  if (now - wanted_at_ >= kUnwantedAfter) return clear();
  if (held_ && now - held_->since >= kOfferLifetime) held_.reset();
  if (!held_ || std::exchange(is_measuring_, true)) return;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [&disk = env_.disk, label = held_->offer.label] { return measure_room(disk, label, true); },
      life_.guard([this, id = held_->offer.request_id](const Result<SnapshotRoom>& room) {
        is_measuring_ = false;
        if (!held_ || held_->offer.request_id != id) return;
        // The next transfer meets the error too, and reports it.
        if (!room) return held_.reset();
        judge(*room);
      }));
}

void SpaceGate::judge(const SnapshotRoom& room) {
  if (room.fit == SnapshotRoom::Fit::beside) return held_.reset();
  const LogIndex asked_for = std::exchange(held_->required, {});
  if (room.fit == SnapshotRoom::Fit::nowhere || LOCKSTEP_BUG(database_never_reused))
    return report_too_small(room);
  const std::string obstacle = room.obstacle.empty() ? options_.obstacle() : room.obstacle;
  if (!obstacle.empty()) return report_obstacle(room, obstacle);

  const Offer& offer = held_->offer;
  LogIndex required = offer.least;
  if (!LOCKSTEP_BUG(reuse_for_older_snapshot))
    required = std::max(required, options_.serves_snapshots ? room.manifest.next() : room.manifest);
  if (offer.label.state.index < required) {
    report_obstacle(room, "no node has offered a snapshot at index " + to_string(required) +
                              " or later, which the database requires");
    // A source keeps offering the same snapshot for as long as it is asked for no newer one.
    floor_ = required;
    floor_until_ = env_.clock.now() + kOfferLifetime;
    return held_.reset();
  }

  held_->required = required;
  if (required != asked_for) held_->confirmed.clear();
  if (offer.membership.find(offer.from) != nullptr) held_->confirmed.insert(offer.from);
  const std::string missing = ask_members();
  if (env_.clock.now() - held_->since >= kConfirmationGrace)
    report_obstacle(room, fmt::format("{} other nodes must have a copy at index {} or later, and "
                                      "only {} confirmed one{}",
                                      copies_required(offer.membership), required.value,
                                      held_->confirmed.size(), missing));
  count_confirmations();
}

std::string SpaceGate::ask_members() {
  const LogIndex least = LOCKSTEP_BUG(reuse_counts_stale_copies) ? LogIndex{1} : held_->required;
  std::string missing;
  for (const raft::Member& member : held_->offer.membership.members) {
    if (member.id == options_.self || held_->confirmed.contains(member.id)) continue;
    post_(member.id, wire::ImageAsk{.id = held_->offer.request_id, .least = least});
    missing += (missing.empty() ? "" : ", ") + member.id.value;
  }
  return missing.empty() ? "" : " (start or repair node " + missing + ")";
}

void SpaceGate::on_reply(const NodeId& from, const wire::ImageReply& reply) {
  if (!held_ || held_->required == LogIndex{} || reply.id != held_->offer.request_id) return;
  if (reply.kind != wire::ImageReply::Kind::head || from == options_.self) return;
  if (held_->offer.membership.find(from) == nullptr) return;
  const auto label = label_of(reply.head);
  if (!label || !sql::check_label(*label)) return;
  if (label->state.index < held_->required && !LOCKSTEP_BUG(reuse_counts_stale_copies)) return;
  held_->confirmed.insert(from);
  count_confirmations();
}

void SpaceGate::count_confirmations() {
  if (held_->confirmed.size() < copies_required(held_->offer.membership)) return;
  const Held held = *std::exchange(held_, std::nullopt);
  if (env_.clock.now() - held.since > kConfirmationLifetime || !options_.obstacle().empty()) return;
  clear();
  env_.log.write(
      LogLevel::info, "snapshot",
      fmt::format("{} fits on this node's disk only in place of its database, and {} "
                  "other nodes have confirmed a copy at index {} or later",
                  snapshot_text(held.offer.label), held.confirmed.size(), held.required.value));
  options_.permitted(
      {.source = held.offer.from,
       .confirmed = held.required,
       .manifest_max = options_.serves_snapshots ? held.required.prev() : held.required});
}

void SpaceGate::report_too_small(const SnapshotRoom& room) {
  report(fmt::format("{} does not fit on this node's disk of {}, so its transfer is stopped{}. "
                     "Grow the disk to at least {}, or free {} on it. Deleting rows does not help",
                     snapshot_text(held_->offer.label), sql::disk_size_text(room.disk_bytes),
                     room.has_database ? " and the database is kept" : "",
                     sql::disk_size_text(room.least_disk_bytes),
                     sql::disk_size_text(room.least_disk_bytes -
                                         std::min(room.least_disk_bytes, room.disk_bytes))),
         room.least_disk_bytes);
}

void SpaceGate::report_obstacle(const SnapshotRoom& room, const std::string& obstacle) {
  report(fmt::format("{} fits on this node's disk of {} only in place of its database, which is "
                     "kept because {}. On a disk of {} it would fit beside the database (see "
                     "docs/operations/disk-space.md)",
                     snapshot_text(held_->offer.label), sql::disk_size_text(room.disk_bytes),
                     obstacle, sql::disk_size_text(room.beside_disk_bytes)),
         room.beside_disk_bytes);
}

void SpaceGate::report(std::string text, std::uint64_t disk_bytes) {
  const TimePoint now = env_.clock.now();
  if (shortage_.warning.empty() || now - logged_at_ >= kShortageLogInterval) {
    logged_at_ = now;
    env_.log.write(LogLevel::warning, "snapshot", text);
  }
  shortage_ = {.warning = std::move(text), .disk_bytes = disk_bytes};
}

}  // namespace lockstep::node
