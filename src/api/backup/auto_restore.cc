#include "api/backup/auto_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "api/backup/backup_rivals.h"
#include "api/backup/node_requests.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "node/archive/target.h"
#include "node/common/carried_settings.h"
#include "node/common/lineage.h"
#include "sql/space_errors.h"
#include "storage/meta/at_rest.h"
#include "wire/staged_file.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kRestoreMarker = "restore-pending";
constexpr Tunable<Duration> kRestorePollInterval{"restore_poll_interval", milliseconds(100)};
constexpr Tunable<std::uint32_t> kRestoreChunkBytes{"auto_restore_chunk_bytes",
                                                    wire::kStagedPieceMax};
constexpr Tunable<Duration> kDownloadStallTimeout{"restore_stall_timeout", seconds(30)};
// A target that does not accept the lineage record delays a recovery by at most this long.
constexpr Tunable<Duration> kLineageRecordTimeout{"restore_lineage_timeout", seconds(10)};

std::string download_progress_text(const TransferProgress::State& state) {
  if (state.phase.empty()) return fmt::format("{} MiB so far", state.done >> 20U);
  if (state.total == 0) return fmt::format("{}, {}", state.phase, state.done);
  return fmt::format("{}, {} %", state.phase, state.done * 100 / state.total);
}

}  // namespace

// One attempt to load the backup (wire/staged_file.h), within one term.
struct AutoRestore::Load {
  Term term;
  std::string name;
  TimePoint logged_at;
  std::uint64_t offset = 0;
  std::uint64_t hash = 0;
  bool is_last_step = false;
  Result<std::string> command = {};

  Result<std::string> next_step(const FetchedBackup& backup) {
    TRY_ASSIGN(const std::string piece, backup.read(offset, kRestoreChunkBytes()));
    is_last_step = piece.empty();
    if (is_last_step)
      return wire::encode_staged(wire::StagedFile{.load = name, .bytes = offset, .hash = hash});
    hash = hash64(piece, hash);
    const std::uint64_t start = std::exchange(offset, offset + piece.size());
    return wire::encode_staged(wire::StagedPiece{.load = name,
                                                 .offset = start,
                                                 .bytes = static_cast<std::uint32_t>(piece.size()),
                                                 .packed = piece});
  }
};

// A marker that stays only makes the next start look at the database again.
void abandon_restore(env::Disk& disk) {
  if (disk.remove(kRestoreMarker)) std::ignore = disk.sync_dir();
}

AutoRestore::AutoRestore(ServiceEnv env, env::StoreWorkers& store, AutoRestoreOptions options,
                         std::uint64_t seed, std::function<void(const Error&)> fatal)
    : env_(env),
      store_(store),
      options_(std::move(options)),
      seed_(seed),
      fatal_(std::move(fatal)) {}

Status AutoRestore::prepare(env::Disk& disk) {
  CHECK(disk_ == nullptr);
  disk_ = &disk;
  TRY_ASSIGN(const auto names, disk.list());
  if (std::ranges::count(names, kRestoreMarker) > 0) return {};
  if (std::ranges::count(names, storage::kManifestName) == 0) {
    TRY(disk.open(kRestoreMarker, env::OpenMode::create));
    return disk.sync_dir();
  }
  env_.log.write(LogLevel::info, "restore", "ignoring -auto-restore because this node has data");
  warn_of_fixed_choice();
  ++counts_.skipped;
  gate_->end();
  return {};
}

void AutoRestore::warn_of_fixed_choice() {
  if (options_.history.empty() && !options_.point.index && !options_.point.time) return;
  env_.log.write(
      LogLevel::warning, "restore",
      R"(remove "history", "to_time" and "to_index" from the file of -auto-restore now, )"
      "or the next recovery will not have this cluster's writes");
}

void AutoRestore::attach(node::Node& node) {
  CHECK(disk_ != nullptr && !attached_);
  node_ = &node;
  attached_.emplace();
  if (!gate_->has_ended()) look();
}

void AutoRestore::detach() {
  node_ = nullptr;
  attached_.reset();
}

void AutoRestore::look() {
  const raft::Role role = node_->core().role();
  const bool leads = role == raft::Role::leader;
  if ((leads && download_) || !node_->core().leader()) return look_later();
  const auto decide = [this, role, leads, term = node_->core().term()](Result<bool> has_schema) {
    if (!has_schema || node_->core().term() != term || node_->core().role() != role)
      return look_later();
    if (!leads || *has_schema || cluster_settings(*node_).restore_failed) {
      env_.log.write(LogLevel::info, "restore",
                     *has_schema
                         ? "-auto-restore has nothing to do because the cluster has data"
                         : "-auto-restore has nothing to do because the cluster has started "
                           "with an empty database");
      ++counts_.skipped;
      return finish();
    }
    if (!fetched_) return start_download();
    if (*fetched_ && !record_lineage()) return look_later();
    *fetched_ ? apply_settings(term) : start_empty(fetched_->error());
  };
  has_user_schema(*node_, "%", attached_->guard(decide));
}

void AutoRestore::look_later() {
  env_.turns.at(env_.clock.now() + kRestorePollInterval(), attached_->guard([this] { look(); }));
}

void AutoRestore::start_download() {
  CHECK(!download_ && !fetched_);
  env_.log.write(LogLevel::info, "restore",
                 "downloading the backup " + store_.describe(options_.key));
  for (const node::NodeStatus status = node_->status(); const auto& peer : status.members)
    if (peer.member.voter && peer.disk_free_bytes)
      free_bytes_ = std::min(free_bytes_.value_or(UINT64_MAX), *peer.disk_free_bytes);
  download_ = std::make_unique<Download>();
  Download& download = *download_;
  download.began = download.logged_at = download.advanced_at = env_.clock.now();
  const auto work = [options = options_, spool = store_.scratch(), disk = disk_,
                     now = env_.clock.wall(),
                     progress = download.progress](env::ObjectStore& store) {
    auto fetched = fetch_backup(store, options, spool, *disk, now, *progress);
    if (!fetched) spool->clear();
    return fetched;
  };
  env::run_on(store_, work, download.running.guard([this](Result<FetchedBackup> fetched) {
    downloaded(std::move(fetched));
  }));
  watch_download();
  look_later();
}

void AutoRestore::watch_download() {
  Download& download = *download_;
  const TimePoint now = env_.clock.now();
  const TransferProgress::State state = download.progress->state();
  if (std::exchange(download.reports, state.reports) != state.reports) download.advanced_at = now;
  if (options_.timeout && now - download.began >= *options_.timeout)
    return downloaded(
        fail(Errc::timeout, fmt::format("the download did not finish within \"timeout\" ({})",
                                        to_string(*options_.timeout))));
  // An archive reports its progress only between objects, and the store ends a stalled request.
  if (!options_.timeout && state.phase.empty() &&
      now - download.advanced_at >= kDownloadStallTimeout())
    return downloaded(fail(
        Errc::timeout, "the download made no progress for " + to_string(kDownloadStallTimeout())));
  if (now - download.logged_at >= kProgressLogInterval()) {
    download.logged_at = now;
    env_.log.write(LogLevel::info, "restore",
                   fmt::format("downloading {}: {}", store_.describe(options_.key),
                               download_progress_text(state)));
  }
  env_.turns.at(now + kRestorePollInterval(), download.running.guard([this] { watch_download(); }));
}

void AutoRestore::downloaded(Result<FetchedBackup> fetched) {
  CHECK(download_ && !fetched_);
  download_->progress->cancel();
  download_.reset();
  if (!fetched) {
    if (LOCKSTEP_BUG(unreadable_backup_absent)) fetched.error().code = Errc::not_found;
    ++counts_.downloads_failed;
  } else {
    ++counts_.downloads;
    counts_.download_bytes = fetched->downloaded_bytes;
    for (const std::string& warning : fetched->warnings)
      env_.log.write(LogLevel::warning, "restore", warning);
  }
  fetched_ = std::move(fetched);
}

void AutoRestore::start_empty(const Error& error) {
  const std::string name = store_.describe(options_.key);
  if (error.code == Errc::not_found) {
    env_.log.write(
        LogLevel::warning, "restore",
        fmt::format("there is no backup at {}, so this cluster starts with an empty "
                    "database. Unless this is a first deployment, check the name and the "
                    "mount, and start again with empty data directories",
                    name));
    return finish();
  }
  if (!options_.continue_on_failure || error.code == Errc::invalid)
    return stop_start(explain(error));
  node_->record_restore(true, {}, attached_->guard([this, name, error](const Status& recorded) {
    if (!recorded) return look_later();
    env_.log.write(LogLevel::error, "restore",
                   fmt::format("starting without the backup {} because \"continue_on_failure\" is "
                               "set: {}. This cluster will not upload over it",
                               name, explain(error)));
    finish();
  }));
}

// The records come before the load, because a later leader does not know the source.
bool AutoRestore::record_lineage() {
  if ((*fetched_)->source.is_nil()) return true;
  const std::string cluster = to_string(node_->core().membership().cluster);
  const std::string source = to_string((*fetched_)->source);
  const auto inherit = [key = backup_key_, cluster, source](env::ObjectStore& store) {
    return inherit_rivals(store, key, cluster, source);
  };
  const bool has_inherited =
      backup_store_ == nullptr ||
      write_record(backup_record_, *backup_store_, "beside the backups", inherit);
  const bool writes_to_source = LOCKSTEP_BUG(restore_writes_to_source);
  if (archive_ == nullptr && !writes_to_source) return has_inherited;
  const auto record = [prefix = writes_to_source ? options_.key : archive_->prefix, cluster,
                       source](env::ObjectStore& store) {
    return node::Lineage::record_restore(store, prefix, cluster, source);
  };
  return write_record(archive_record_, writes_to_source ? store_ : archive_->workers,
                      "in the archive", record) &&
         has_inherited;
}

bool AutoRestore::write_record(std::shared_ptr<Record>& record, env::StoreWorkers& store,
                               std::string_view place,
                               const std::function<Status(env::ObjectStore&)>& write) {
  const ClusterId cluster = node_->core().membership().cluster;
  const TimePoint now = env_.clock.now();
  if (!record || record->cluster != cluster)
    record = std::make_shared<Record>(
        Record{.cluster = cluster, .deadline = now + kLineageRecordTimeout()});
  if (record->is_done) return true;
  if (now >= record->deadline) {
    env_.log.write(
        LogLevel::warning, "restore",
        fmt::format("cannot record {} that this cluster is restored from cluster {}, and "
                    "goes on without that record: {}",
                    place, to_string((*fetched_)->source), record->error));
    return record->is_done = true;
  }
  if (cluster.is_nil() || std::exchange(record->is_running, true)) return false;
  env::run_on(store, write, [record](const Status& written) {
    record->is_running = false;
    if (written) record->is_done = true;
    if (!written) record->error = written.error().text;
  });
  return false;
}

// The settings come first, so a later leader that finds the data loaded finds them too.
void AutoRestore::apply_settings(Term term) {
  CHECK(fetched_ && *fetched_);
  const FetchedBackup& backup = **fetched_;
  if (!backup.is_sqlite) return stop_start("it is not a SQLite database file");
  const auto load =
      std::make_shared<Load>(Load{.term = term,
                                  .name = fmt::format("{:016x}{:016x}", seed_, ++loads_begun_),
                                  .logged_at = env_.clock.now()});
  const bool enforced = cluster_settings(*node_).foreign_keys;
  if (backup.foreign_keys.value_or(enforced) == enforced || LOCKSTEP_BUG(restore_drops_settings))
    return apply_carried_settings(load);
  const auto recorded = [this, load, enforced](const Status& done) {
    if (!done) return look_later();
    env_.log.write(LogLevel::info, "restore",
                   fmt::format("foreign keys are {}, as in the cluster that made the backup, "
                               "whatever -fk says; POST /settings changes that",
                               enforced ? "not enforced" : "enforced"));
    apply_carried_settings(load);
  };
  node_->record_restore(false, backup.foreign_keys, attached_->guard(recorded));
}

// It also turns settings off, because an earlier leader may have begun with another backup.
void AutoRestore::apply_carried_settings(const std::shared_ptr<Load>& load) {
  // In another term, a different leader may have finished the restore.
  if (node_->core().term() != load->term) return look_later();
  const std::optional<node::CarriedSettings>& carried = (*fetched_)->settings;
  if (!carried || LOCKSTEP_BUG(restore_drops_carried_settings)) return read_piece(load);
  const node::ClusterSettings present = cluster_settings(*node_);
  const node::CarriedSettings wanted = carried->available_at(present.version);
  if (wanted == node::CarriedSettings::of(present)) return read_piece(load);
  const auto changed = [this, load, wanted](const Status& done) {
    if (!done) return look_later();
    env_.log.write(LogLevel::info, "restore",
                   fmt::format("these settings are on, as in the cluster that made the backup: {}. "
                               "POST /settings changes that",
                               wanted.names()));
    read_piece(load);
  };
  node_->change_settings(wanted.change_from(present), attached_->guard(changed));
}

void AutoRestore::report_unrestored_settings() {
  const FetchedBackup& backup = **fetched_;
  if (!backup.settings) {
    // A file of rqlite or of plain SQLite had no such settings.
    if (backup.source.is_nil()) return;
    return env_.log.write(
        LogLevel::warning, "restore",
        fmt::format("the backup does not record the settings {}, because release 0.7.0 or earlier "
                    "wrote it, or it is a copy without a label. If the lost cluster had any of "
                    "them on, set them again with POST /settings",
                    node::CarriedSettings::all_on().names()));
  }
  const wire::ClusterVersion version = cluster_settings(*node_).version;
  const node::CarriedSettings missing = backup.settings->unavailable_at(version);
  if (missing == node::CarriedSettings{}) return;
  env_.log.write(LogLevel::warning, "restore",
                 fmt::format("these settings of the backup stay off, because cluster version {} "
                             "lacks them: {}. Upgrade every member, raise the cluster version, and "
                             "set them with POST /settings",
                             version, missing.names()));
}

void AutoRestore::read_piece(const std::shared_ptr<Load>& load) {
  node_->aside([load, backup = **fetched_] { load->command = load->next_step(backup); },
               attached_->guard([this, load] { write_step(load); }));
}

void AutoRestore::write_step(const std::shared_ptr<Load>& load) {
  // Once the gate is open, a load could overwrite a client's write.
  CHECK(!gate_->has_ended() && fetched_ && *fetched_);
  if (!load->command) return stop_start(load->command.error().text);
  // The database is known to be empty only in the term in which it was read.
  if (node_->core().term() != load->term) {
    LOCKSTEP_DEFENCE(restore_fenced_by_term);
    return look_later();
  }
  const std::uint64_t bytes = (*fetched_)->bytes;
  if (load->is_last_step) {
    env_.log.write(LogLevel::info, "restore",
                   fmt::format("checking and replicating the backup's {} bytes", bytes));
  } else if (env_.clock.now() - load->logged_at >= kProgressLogInterval()) {
    load->logged_at = env_.clock.now();
    env_.log.write(
        LogLevel::info, "restore",
        fmt::format("loading the backup: {} of {} MiB", load->offset >> 20U, bytes >> 20U));
  }
  const auto written = [this, load](const Result<node::Answer>& answer) {
    if (const Status done = outcome_of(answer); !done) return load_failed(*load, done.error());
    load->is_last_step ? loaded() : read_piece(load);
  };
  node_->write(std::move(*load->command), attached_->guard(written), gate_);
}

void AutoRestore::loaded() {
  const FetchedBackup& backup = **fetched_;
  env_.log.write(LogLevel::info, "restore",
                 fmt::format("restored {} bytes from {}", backup.bytes, backup.name));
  ++counts_.restored;
  report_unrestored_settings();
  warn_of_fixed_choice();
  if (backup.foreign_keys || cluster_settings(*node_).foreign_keys) return finish();
  has_user_schema(*node_, "%REFERENCES%", attached_->guard([this](const Result<bool>& found) {
    if (found == true)
      env_.log.write(LogLevel::warning, "restore",
                     "the backup declares foreign keys, but does not say whether they were "
                     "enforced. This cluster does not enforce them; POST /settings changes that");
    finish();
  }));
}

void AutoRestore::load_failed(const Load& load, const Error& error) {
  ++counts_.loads_failed;
  if (error.code == Errc::invalid || error.code == Errc::no_space)
    return stop_start(explain(error));
  env_.log.write(LogLevel::warning, "restore",
                 "loading the backup was interrupted, and begins again if the database is still "
                 "empty: " +
                     error.text);
  node_->write(wire::encode_staged(wire::StagedDrop{load.name}),
               attached_->guard([this](const Result<node::Answer>&) { look_later(); }), gate_);
}

std::string AutoRestore::explain(const Error& error) const {
  if (error.code != Errc::no_space && !error.text.contains(sql::kFullPrefix)) return error.text;
  if (fetched_ && *fetched_)
    return sql::restore_exceeds_free_space((*fetched_)->bytes, free_bytes_, options_.is_archive);
  return fmt::format("{}. The download failed with: {}",
                     sql::restore_exceeds_free_space({}, free_bytes_, options_.is_archive),
                     error.text);
}

void AutoRestore::finish() {
  CHECK(!gate_->has_ended());
  gate_->end();
  if (download_) download_->progress->cancel();
  download_.reset();
  // Freeing a large file takes too long for the event loop.
  node_->aside(
      [disk = disk_, fetched = std::exchange(fetched_, std::nullopt)]() mutable {
        abandon_restore(*disk);
        fetched.reset();
      },
      [] {});
}

void AutoRestore::stop_start(const std::string& reason) {
  fatal_({Errc::invalid, fmt::format("flag -auto-restore: cannot restore {}: {}",
                                     store_.describe(options_.key), reason)});
}

}  // namespace lockstep::api
