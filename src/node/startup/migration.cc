#include "node/startup/migration.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.h"
#include "node/startup/recovery.h"
#include "sql/legacy/old_database.h"
#include "sql/legacy/overlay_disk.h"
#include "sql/util/file_layout.h"
#include "storage/meta/at_rest.h"

namespace lockstep::node {
namespace {

constexpr std::uint64_t kOldEntryBytesAtOnce = std::uint64_t{1} << 20U;
constexpr std::string_view kCannotMigrate =
    "cannot migrate this data directory from release 0.1.0 or earlier: ";

// Calls `use` with a function that reads the entries in (options.durable.index, last]. Opening a
// log writes to it, so it is opened on an overlay.
template <class Use>
Status with_entries(env::Disk& disk, const storage::LogOptions& options, LogIndex last, Use use) {
  TRY_ASSIGN(const auto overlay, sql::OverlayDisk::over(disk));
  TRY_ASSIGN(const auto opened, storage::RaftLog::open(*overlay, options));
  LogIndex done = options.durable.index;
  return use([&]() -> Result<std::vector<raft::Entry>> {
    if (done >= last) return {};
    TRY_ASSIGN(auto entries, opened.log->read(done.next(), last.next(), kOldEntryBytesAtOnce));
    done = entries.back().index;
    return entries;
  });
}

// The cluster's first transaction writes every page, and must fit the quota of node/health/room.cc.
Status check_space_for_all_pages(env::Disk& disk) {
  const auto space = disk.space();
  const auto main = disk.open(sql::kMainName, env::OpenMode::existing);
  if (!space || !main) return {};
  TRY_ASSIGN(const std::uint64_t bytes, (*main)->size());
  const std::uint64_t needed = 5 * bytes + bytes / 8;
  if (space->free_bytes >= needed) return {};
  return fail(Errc::no_space,
              std::string(kCannotMigrate) + "copying the database through the Raft log needs " +
                  std::to_string((needed >> 20U) + 1) + " MiB of free disk space, but there are " +
                  std::to_string(space->free_bytes >> 20U) +
                  " MiB. Nothing was changed. Free some space and start the node again");
}

}  // namespace

Migration::Migration(NodeOptions options, storage::DurableState durable)
    : options_(std::move(options)), durable_(std::move(durable)) {}

Result<Migration> Migration::inspect(env::Disk& disk, const NodeOptions& options,
                                     const storage::DurableState& durable,
                                     const storage::Replayed& log) {
  const raft::Recovered& found = log.recovered;
  Migration migration(options, durable);
  migration.members_ = options.recover_members.value_or(newest_membership(found));
  migration.last_ = {.index = found.base.index + found.terms.size(),
                     .term = found.terms.empty() ? found.base.term : found.terms.back()};
  if (const auto vote = storage::look_at_vote(disk)) migration.term_ = vote->term;
  if (migration.term_ == migration.last_.term && migration.members_.is_voter(options.self))
    migration.holders_.insert(options.self);
  // A log that does not lead to an installed snapshot is discarded.
  const bool is_kept = log_holds(found, {.index = durable.index, .term = durable.term});
  if (log.has_commands && is_kept) TRY(migration.find_last_statement(disk));
  // The only member needs no transaction of all pages if its log will not begin at index 1, because
  // a node that joins later then copies the pages with a snapshot.
  const LogIndex base =
      log.has_commands ? std::max(durable.index, migration.last_statement_) : found.base.index;
  migration.hashes_locally_ =
      migration.members_.members.size() == 1 && is_kept && !durable.installing && base > LogIndex{};
  if (log.has_commands && !migration.hashes_locally_) TRY(check_space_for_all_pages(disk));
  if (migration.last_statement_ == LogIndex{}) migration.state_ = durable;
  return migration;
}

storage::LogOptions Migration::log_options() const {
  storage::LogOptions options = options_.log;
  options.durable = storage::covered_by(durable_);
  return options;
}

Status Migration::find_last_statement(env::Disk& disk) {
  return with_entries(disk, log_options(), last_.index, [this](const auto& next) -> Status {
    for (;;) {
      TRY_ASSIGN(const std::vector<raft::Entry> entries, next());
      if (entries.empty()) return {};
      for (const raft::Entry& entry : entries)
        if (sql::holds_statements(entry)) last_statement_ = entry.index;
    }
  });
}

bool Migration::is_only_voter() const {
  return members_.voter_count() == 1 && members_.is_voter(options_.self);
}

Status Migration::confirm(env::Disk& disk) {
  if (state_) return {};
  const Status confirmed =
      with_entries(disk, log_options(), last_statement_, [&](const auto& next) -> Status {
        TRY_ASSIGN(state_, sql::confirm_old_wal(disk, options_.database, durable_, next));
        return {};
      });
  if (confirmed) return {};
  const Error& error = confirmed.error();
  if (error.code != Errc::needs_migration)
    return fail(error.code, std::string(kCannotMigrate) + error.text);
  unconfirmed_why_ = error.text;
  return {};
}

raft::Message Migration::announcement(const NodeId& to) const {
  return {.from = options_.self,
          .to = to,
          .term = term_.next(),
          .body = raft::VoteAsk{.pre_vote = true, .transfer = false, .last = last_}};
}

// An entry is committed once a majority holds it and is still in its term (dissertation 3.6.2), and
// so is everything before it. A voter whose log is longer does not count: it could not continue
// from this node's state, so the cluster might be left with no quorum under either release.
void Migration::on_message(const raft::Message& message) {
  const auto* const ask = std::get_if<raft::VoteAsk>(&message.body);
  if (ask == nullptr || !ask->pre_vote || !members_.is_voter(message.from)) return;
  if (message.term == last_.term.next() && ask->last.term == last_.term &&
      ask->last.index >= last_statement_ && ask->last.index <= last_.index)
    holders_.insert(message.from);
}

bool Migration::can_finish() const {
  return state_ &&
         (last_statement_ == LogIndex{} || is_only_voter() || holders_.size() >= members_.quorum());
}

std::string Migration::obstacle() const {
  return "the Raft log has SQL statements after the last snapshot (entries " +
         to_string(durable_.index.next()) + " to " + to_string(last_statement_) + "), and " +
         (state_ ? "no majority of voters has reported the same entries" : unconfirmed_why_);
}

std::string Migration::advice() const {
  return std::string(kCannotMigrate) + obstacle() + ". Nothing was changed. " +
         (is_only_voter() ? "Start the previous release"
                          : "If all nodes are running, stop them, start the previous release with "
                            "a quorum") +
         ", stop all clients, wait until the whole log is applied, stop it with SIGTERM, and start "
         "this release again";
}

Result<storage::DurableState> Migration::finish(env::Disk& disk) const {
  CHECK(can_finish() && state_);
  storage::DurableState state = *state_;
  if (hashes_locally_) {
    TRY_ASSIGN(state.page_sum, sql::compute_page_sum(disk, options_.database, state));
  }
  if (state == durable_) return state;
  // A killed process may have left the last entries and frames in the system's cache only.
  TRY(storage::RaftLog::open(disk, log_options()));
  if (state.wal_frames > 0) {
    TRY_ASSIGN(const auto wal, disk.open(sql::kWalName, env::OpenMode::existing));
    TRY(wal->sync());
  }
  TRY_ASSIGN(const auto manifest, storage::Manifest::open_unsettled(disk));
  TRY(manifest->store(state));
  return state;
}

Result<storage::DurableState> migrate_alone(env::Disk& disk, const NodeOptions& options,
                                            const storage::DurableState& durable,
                                            const storage::Replayed& log) {
  TRY_ASSIGN(Migration migration, Migration::inspect(disk, options, durable, log));
  if (migration.last_statement() > LogIndex{} && !migration.is_only_voter())
    return fail(Errc::needs_migration,
                "the data directory is being migrated from release 0.1.0 or earlier; if this "
                "lasts, the log says what to do");
  TRY(migration.confirm(disk));
  if (!migration.can_finish()) return fail(Errc::refused, migration.advice());
  return migration.finish(disk);
}

Status drop_old_entries(LogSink& log, Storage& storage) {
  const storage::DurableState state = storage.database->durable();
  raft::Recovered& recovered = storage.recovered;
  if (state.index > recovered.base.index) {
    const raft::Membership* members = &recovered.base_membership;
    for (const auto& [index, logged] : recovered.memberships)
      if (index <= state.index) members = &logged;
    TRY(storage.log->begin_at_image(
        {.index = state.index, .term = state.term, .membership = raft::encode(*members)},
        recovered));
  }
  log.write(LogLevel::info, "migration",
            "migrated the data directory from release 0.1.0 or earlier at index " +
                to_string(state.index) + "; those releases can no longer open it");
  return {};
}

}  // namespace lockstep::node
