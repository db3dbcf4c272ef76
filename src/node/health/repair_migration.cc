// The part of Repair that waits for the peers during a migration (node/startup/migration.h).
#include <utility>

#include "node/health/repair.h"
#include "node/startup/belonging.h"
#include "storage/meta/at_rest.h"
#include "wire/frames.h"

namespace lockstep::node {
namespace {

// A node with a confirmed state announces its log this often before it also asks for a snapshot.
constexpr unsigned kAnnouncementsBeforeSnapshot = 6;

}  // namespace

Status Repair::plan_migration(const NodeOptions& options) {
  TRY_ASSIGN(const auto manifest, storage::look_at_manifest(env_.disk));
  const storage::DurableState durable = manifest.value_or(storage::DurableState{});
  TRY_ASSIGN(const OwnLog log, read_log_that_belongs(env_.disk, options, durable));
  TRY_ASSIGN(Migration migration, Migration::inspect(env_.disk, options, durable, log.replayed));
  TRY(migration.confirm(env_.disk));
  storage::report_tail(env_.log, log.replayed);
  // If the last entries were never committed, the leader pads its log up to here.
  least_ = migration.last_statement();
  migration_ = std::move(migration);
  return {};
}

void Repair::migrate() {
  for (const Peer& peer : peers_) post(peer.id, migration_->announcement(peer.id));
  if (!migration_->can_finish()) {
    overdue_.waits(migration_->advice());
    if (!migration_->is_confirmed() || ++announcements_ > kAnnouncementsBeforeSnapshot)
      fetch_image();
    return;
  }
  working_ = true;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0}, [this] { return migration_->finish(env_.disk); },
      life_.guard([this](Result<storage::DurableState> stored) {
        finish(stored ? Status() : std::unexpected(std::move(stored).error()));
      }));
}

void Repair::on_migration_frame(const wire::Frame& frame) {
  if (const auto* message = std::get_if<raft::Message>(&frame.body);
      message != nullptr && !working_)
    migration_->on_message(*message);
  // Silence would keep the sender from asking another node for ten seconds.
  if (const auto* ask = std::get_if<wire::ImageAsk>(&frame.body))
    post(frame.from, wire::ImageReply{.id = ask->id,
                                      .session = ask->session,
                                      .kind = wire::ImageReply::Kind::none,
                                      .text = "it has not migrated its data directory either"});
}

}  // namespace lockstep::node
