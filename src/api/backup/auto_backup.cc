#include "api/backup/auto_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/backup/backup_keys.h"
#include "api/backup/backup_rivals.h"
#include "api/backup/backup_spool.h"
#include "api/backup/node_requests.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "wire/command.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kBackupPollInterval{"backup_poll_interval", milliseconds(100)};
// The delay lets the first writes of a new cluster share one upload.
constexpr Tunable<Duration> kFirstCheckDelay{"backup_first_check_delay", seconds(1)};
constexpr Tunable<Duration> kBackupRetryMin{"backup_retry_min", seconds(1)};
constexpr Tunable<Duration> kBackupRetryMax{"backup_retry_max", std::chrono::minutes(5)};
// The leader searches the backups for their keys after this many intervals, or after an hour.
constexpr Tunable<int> kKeySearchIntervals{"backup_key_search_intervals", 10};
constexpr Tunable<Duration> kKeySearchPeriodMax{"backup_key_search_period_max",
                                                std::chrono::hours(1)};
constexpr Tunable<Duration> kKeySearchRetry{"backup_key_search_retry", seconds(10)};
constexpr Tunable<Duration> kKeySearchAfterRotation{"backup_key_search_after_rotation",
                                                    seconds(10)};
// Listings find only the names of this century.
constexpr WallTime kLastTimestamp{4'102'444'799'000};

// A check makes at most one copy, and has at most one outcome.
void check_backup_counts(const BackupCounts& counts, bool is_checking) {
  CHECK(counts.uploaded <= counts.copies);
  CHECK(counts.copies + counts.copies_failed <= counts.checks);
  const std::uint64_t outcomes =
      counts.uploaded + counts.skipped + counts.skipped_by_id + counts.failed;
  CHECK(outcomes + (is_checking ? 1 : 0) <= counts.checks);
}

bool has_restore_failed(const node::Node& node) {
  return cluster_settings(node).restore_failed && !LOCKSTEP_BUG(failed_restore_uploads);
}

}  // namespace

AutoBackup::AutoBackup(ServiceEnv env, env::StoreWorkers& store, BackupOptions options,
                       std::uint64_t writer)
    : env_(env),
      store_(store),
      options_(std::move(options)),
      writer_(writer),
      key_watch_(store, env.log, "backup", options_.key) {}

void AutoBackup::attach(node::Node& node) {
  CHECK(!attached_);
  node_ = &node;
  record_.emplace(node);
  attached_.emplace();
  tick();
}

void AutoBackup::detach() {
  if (attempt_) attempt_->progress->cancel();
  attempt_.reset();
  leadership_.reset();
  record_.reset();
  attached_.reset();
  is_searching_keys_ = false;
  node_ = nullptr;
}

void AutoBackup::tick() {
  const raft::Core& core = node_->core();
  const TimePoint now = env_.clock.now();
  CHECK(!leadership_ || leadership_->term <= core.term());
  check_backup_counts(counts_, attempt_.has_value());
  if (core.role() != raft::Role::leader || core.membership().cluster.is_nil()) {
    leadership_.reset();
    counts_.consecutive_failures = 0;
    last_error_.clear();
  } else if (!leadership_ || leadership_->term != core.term()) {
    const Duration delay = LOCKSTEP_BUG(backup_interval_restarts)
                               ? options_.interval
                               : std::min(options_.interval, kFirstCheckDelay());
    leadership_ = Leadership{
        .term = core.term(), .due = now + delay, .covered_at = now, .began = env_.clock.wall()};
  }
  if (leadership_ && leadership_->stored == database_state()) leadership_->covered_at = now;
  if (!attempt_) watch_keys();
  if (attempt_)
    watch_attempt();
  else if (leadership_ && now >= leadership_->due && !record_->is_pending(now))
    check();
  TimePoint next = now + std::min(options_.interval, kBackupPollInterval());
  if (leadership_ && leadership_->due > now) next = std::min(next, leadership_->due);
  env_.turns.at(next, attached_->guard([this] { tick(); }));
}

void AutoBackup::watch_attempt() {
  // The upload could end after the next leader's, and replace a newer backup.
  if (!leadership_ && node_->core().leader()) {
    if (attempt_->copy_bytes > 0) LOCKSTEP_DEFENCE(backup_upload_cancelled);
    attempt_->progress->cancel();
  }
  const TimePoint now = env_.clock.now();
  if (attempt_->copy_bytes == 0 || now - attempt_->logged_at < kProgressLogInterval()) return;
  attempt_->logged_at = now;
  const std::uint64_t sent = attempt_->progress->state().done;
  env_.log.write(LogLevel::info, "backup",
                 fmt::format("uploading to {}: {} of {} MiB", store_.describe(attempt_->plan.key),
                             sent >> 20U, attempt_->copy_bytes >> 20U));
}

void AutoBackup::watch_keys() {
  const TimePoint now = env_.clock.now();
  key_watch_.tick(now);
  const std::string previous = std::exchange(key_, key_watch_.current());
  if (!leadership_) return compare_keys_with_leader();
  if (!previous.empty() && previous != key_) {
    leadership_->due = std::min(leadership_->due, now);
    if (is_upload_only_) leadership_->stored.reset();
    // The previous key counts as needed until the next search. The check asks for one only if the
    // stored backup lacks the new key, and another leader may have uploaded with it already.
    leadership_->keys.used.insert(previous);
    leadership_->key_search_due =
        std::min(leadership_->key_search_due, now + kKeySearchAfterRotation());
  }
  const bool has_keys = key_watch_.is_encrypted() || !leadership_->keys.used.empty();
  if (has_keys && leadership_->has_compared && !is_searching_keys_ &&
      now >= leadership_->key_search_due)
    search_keys();
}

void AutoBackup::compare_keys_with_leader() {
  if (!key_watch_.is_encrypted()) return;
  key_watch_.compare_with_leader(
      env_.clock.now(),
      [options = options_,
       known = probed_name_](env::ObjectStore& store) -> Result<env::ObjectInfo> {
        if (!options.timestamp) return store.stat(options.key);
        TransferProgress unused;
        TRY_ASSIGN(const std::string later,
                   find_greatest_timestamped(store, options.key, unused, *known));
        *known = std::max(*known, later);
        if (known->empty()) return fail(Errc::not_found, "there is no backup");
        return store.stat(*known);
      });
}

void AutoBackup::search_keys() {
  CHECK(leadership_ && !is_searching_keys_);
  is_searching_keys_ = true;
  leadership_->key_search_due =
      env_.clock.now() + std::min(kKeySearchIntervals() * options_.interval, kKeySearchPeriodMax());
  const auto found = [this, term = leadership_->term](Result<BackupKeys> keys) {
    is_searching_keys_ = false;
    if (!leadership_ || leadership_->term != term) return;
    // The checks report a store that fails.
    if (!keys) {
      leadership_->key_search_due =
          std::min(leadership_->key_search_due, env_.clock.now() + kKeySearchRetry());
      return;
    }
    leadership_->keys = {.used = std::move(keys->used), .is_complete = keys->is_complete};
  };
  env::run_on(
      store_,
      [name = options_.key, known = kept_unreadable_](env::ObjectStore& store) {
        return find_backup_keys(store, name, known);
      },
      attached_->guard(found));
}

// `known` is the newest backup as far as this leader knows, or empty. An upload of a deposed leader
// may have got a greater name since.
AutoBackup::Survey AutoBackup::survey_timestamped(env::ObjectStore& store, const std::string& name,
                                                  const std::string& known,
                                                  const std::string& cluster,
                                                  TransferProgress& progress) {
  Survey survey{.found = fail(Errc::not_found, "there is no backup"), .greatest_key = known};
  if (!known.empty()) survey.found = examine_backup(store, known);
  if (!survey.found && survey.found.error().code == Errc::not_found) survey.greatest_key.clear();
  const auto listed = find_greatest_timestamped(store, name, progress, survey.greatest_key);
  if (!listed && (known.empty() || listed.error().code != Errc::refused))
    survey.found = std::unexpected(listed.error());
  survey.is_listed = listed.has_value();
  if (!listed || listed->empty()) return survey;
  survey.greatest_key = *listed;
  auto greatest = examine_backup(store, *listed);
  const bool is_later = *listed > known && greatest;
  if (known.empty() || (is_later && greatest->label.cluster == cluster)) {
    survey.found = std::move(greatest);
  } else if (is_later && survey.found && survey.found->label.cluster == cluster) {
    const Status recorded = record_rival(store, name, cluster, greatest->label.cluster, false);
    if (!recorded) survey.found = std::unexpected(recorded.error());
  }
  return survey;
}

std::string AutoBackup::next_timestamped_key(const Survey& survey) const {
  const BackupLabel& label = attempt_->plan.label;
  const std::string by_clock = timestamped_name(options_.key, label.time);
  const auto greatest = time_in_name(survey.greatest_key);
  if (survey.greatest_key <= by_clock || !greatest || *greatest >= kLastTimestamp ||
      LOCKSTEP_BUG(backup_named_by_clock))
    return by_clock;
  // The backups of one second share a name, so that the names gain no time on the clock.
  const bool is_same_second = survey.found && survey.found->key == survey.greatest_key &&
                              survey.found->label.writer == writer_ &&
                              survey.found->label.time.unix_ms / 1000 == label.time.unix_ms / 1000;
  return timestamped_name(options_.key, {greatest->unix_ms + (is_same_second ? 0 : 1000)});
}

void AutoBackup::check() {
  CHECK(leadership_ && !attempt_);
  ++counts_.checks;
  attempt_ = Attempt{.began = env_.clock.now(), .logged_at = env_.clock.now()};
  UploadPlan& plan = attempt_->plan;
  plan.label = {.cluster = to_string(node_->core().membership().cluster),
                .writer = writer_,
                .term = leadership_->term,
                .time = env_.clock.wall()};
  plan.cluster_key = cluster_backup_name(options_.key, plan.label.cluster);
  plan.restore_failed = has_restore_failed(*node_);
  plan.is_upload_only = is_upload_only_;
  plan.compress = !options_.no_compress;
  if (LOCKSTEP_BUG(backup_checked_once) && leadership_->stored == database_state())
    return succeed(counts_.skipped, database_state());
  const auto survey =
      [plan, name = options_.key, progress = attempt_->progress,
       has_timestamps = options_.timestamp,
       is_undisputed = leadership_->has_compared && !leadership_->objection, own = leadership_->own,
       known = leadership_->timestamped_key](env::ObjectStore& store) -> Result<Survey> {
    Survey seen = has_timestamps
                      ? survey_timestamped(store, name, known, plan.label.cluster, *progress)
                      : Survey{.found = examine_backup(store, name)};
    const Result<StoredBackup>& found = seen.found;
    const bool is_foreign = found ? found->label.cluster != plan.label.cluster
                                  : found.error().code == Errc::refused && plan.is_upload_only;
    if (plan.restore_failed && is_foreign) {
      LOCKSTEP_DEFENCE(backup_diverted_after_failed_restore);
      return Survey{.found = examine_backup(store, plan.cluster_key), .is_diverted = true};
    }
    // A cluster that shares a name without timestamps uploads after it has recorded this one.
    if (found && (!is_undisputed || found->label != own || has_timestamps)) {
      TRY_ASSIGN(seen.objection, find_objection(store, name, plan.label.cluster));
    }
    return seen;
  };
  // The read follows the survey. If it succeeds, the survey has seen nothing of a later leader.
  env::run_on(store_, survey, attached_->guard([this](const Result<Survey>& seen) {
    if (!seen) return give_up(seen.error());
    has_user_schema(*node_, "%", attached_->guard([this, seen](const Result<bool>& has_schema) {
      // The restore may have failed during the survey. The next tick then begins again.
      if (!is_attempt_current() || attempt_->plan.restore_failed != has_restore_failed(*node_))
        return attempt_.reset();
      if (!has_schema) return give_up(has_schema.error());
      // A new, empty cluster must not replace the backup of the cluster that was lost.
      if (!*has_schema) {
        if (seen->found) LOCKSTEP_DEFENCE(backup_of_empty_database_skipped);
        return succeed(counts_.skipped, database_state());
      }
      compare(*seen);
    }));
  }));
}

void AutoBackup::compare(const Survey& survey) {
  CHECK(is_attempt_current());
  const Result<StoredBackup>& found = survey.found;
  const BackupState state = database_state();
  const bool is_hidden = !found && found.error().code == Errc::refused;
  if (!found && found.error().code != Errc::not_found) {
    ++counts_.id_reads_failed;
    if (!is_hidden) return give_up(found.error());
  }
  is_upload_only_ = is_upload_only_ && is_hidden;
  if (is_upload_only_ && leadership_->stored == state) return succeed(counts_.skipped, state);

  UploadPlan& plan = attempt_->plan;
  plan.is_upload_only = is_upload_only_;
  plan.is_key_unique = options_.timestamp && !survey.is_diverted;
  plan.key = survey.is_diverted   ? plan.cluster_key
             : options_.timestamp ? next_timestamped_key(survey)
                                  : options_.key;
  plan.label.is_ordered = survey.is_listed;
  plan.had_own = leadership_->own.has_value();
  if (std::exchange(leadership_->objection, survey.objection) != survey.objection &&
      survey.objection)
    env_.log.write(LogLevel::warning, "backup", *survey.objection);
  if (found) {
    note_key(found->info);
    look_for_clone(found->label);
    plan.seen = found->label;
    plan.is_seen_own = is_own(found->label);
    plan.is_seen_unproven = plan.is_seen_own && !plan.is_key_unique &&
                            found->label.writer != writer_ && found->label.state != state &&
                            record_->lacks(found->label);
    if (plan.is_key_unique) leadership_->timestamped_key = found->key;
    if (!found->label.cluster.empty()) leadership_->backup_time = found->label.time;
  }
  // A backup that is dated in the future would never pass --max-age.
  const bool has_state =
      found && (found->label.state == state ||
                (LOCKSTEP_BUG(backup_misses_changed_setting) && found->label.state.id == state.id));
  const bool is_current =
      has_state && found->info.has_current_key && !is_ahead_of(found->label.time, plan.label.time);
  const bool was_diverted = std::exchange(leadership_->is_diverted, survey.is_diverted);
  if (!is_current && !is_upload_only_ && was_diverted == survey.is_diverted) note_difference(found);
  leadership_->own = plan.is_seen_own ? plan.seen : std::nullopt;
  const bool has_compared = std::exchange(leadership_->has_compared, true);
  if (is_current) return succeed(has_compared ? counts_.skipped : counts_.skipped_by_id, state);
  copy();
}

// This node has confirmed its leadership after the survey, so no other node of its cluster wrote a
// backup in this term or a later one. A deposed leader's late upload has a lower term. A backup
// that was there before this term began is no proof, because all disks may have been set back.
void AutoBackup::look_for_clone(const BackupLabel& found) {
  Leadership& known = *leadership_;
  const bool is_new = std::exchange(known.last_seen, found) != found && known.has_compared &&
                      found.time >= known.began;
  const bool is_late = found.term < known.term && !LOCKSTEP_BUG(late_upload_taken_for_clone);
  if (!is_new || is_late || found.cluster != attempt_->plan.label.cluster ||
      found.writer == writer_ || known.objection || LOCKSTEP_BUG(clone_of_backup_unnoticed))
    return;
  const auto record = [name = options_.key, cluster = found.cluster](
                          env::ObjectStore& store) -> Result<std::optional<std::string>> {
    TRY(record_clone(store, name, cluster));
    return find_objection(store, name, cluster);
  };
  // After a failure, the clone's next upload leads here again.
  env::run_on(
      store_, record, attached_->guard([this](const Result<std::optional<std::string>>& text) {
        if (!text)
          return env_.log.write(
              LogLevel::warning, "backup",
              "a copy of this cluster uploads to the same name, and that cannot be recorded: " +
                  text.error().text + ". Stop the copy");
        if (*text) env_.log.write(LogLevel::warning, "backup", **text);
        if (leadership_) leadership_->objection = *text;
      }));
}

void AutoBackup::note_key(const env::ObjectInfo& stored) {
  if (!stored.key_id.empty()) leadership_->keys.used.insert(stored.key_id);
  if (stored.has_current_key) return;
  key_watch_.report_new_key();
  leadership_->key_search_due = std::min(leadership_->key_search_due, env_.clock.now());
}

// A copy of this cluster's disks has the same cluster ID, but its terms and indexes go on
// independently. They can coincide, which only BackupRecord notices.
bool AutoBackup::is_own(const BackupLabel& label) const {
  if (label.cluster != attempt_->plan.label.cluster) return false;
  if (label.writer == writer_ || label == leadership_->own) return true;
  return !leadership_->has_compared && label.term < leadership_->term &&
         label.index <= node_->applied() &&
         node_->core().term_at(label.index).value_or(label.term) <= label.term;
}

// Updates what is known to be in a backup, when the store does not hold the present state.
void AutoBackup::note_difference(const Result<StoredBackup>& found) {
  Leadership& known = *leadership_;
  if (attempt_->plan.is_seen_own) {
    // A backup of release 0.7.0 or earlier may lack only the settings, and is then not late.
    const BackupState& stored = found->label.state;
    if (known.has_compared || (!stored.settings && stored.id == database_state().id)) return;
    const Duration age = milliseconds(
        std::max<std::int64_t>(env_.clock.wall().unix_ms - found->label.time.unix_ms, 0));
    known.covered_at = env_.clock.now() - age;
    known.is_covered = true;
    known.is_late = age > options_.interval + allowance();
    return;
  }
  if (found && found->label.state == known.stored) return;
  if (!known.own) return;
  known.stored.reset();
  known.backup_time.reset();
  known.is_covered = false;
  known.is_late = true;
  if (found) return report_replaced(found->label);
  env_.log.write(LogLevel::warning, "backup",
                 fmt::format("the backup {} has been deleted; uploading it again",
                             store_.describe(options_.key)));
}

void AutoBackup::copy() {
  const LogIndex applied = node_->newest_hash().index;
  attempt_->plan.label.state = database_state();
  attempt_->plan.label.index = applied;
  wire::CommandWriter command(wire::CommandKind::backup, !options_.vacuum, false, {});
  command.statement(options_.vacuum ? "vacuum" : "wal");
  const auto stream = std::make_shared<BackupSpool>(store_.scratch());
  const auto copied = [this, stream, applied](const Result<node::Answer>& answer) {
    auto whole = stream->finish(answer);
    if (whole && !is_attempt_current()) whole = fail(Errc::not_leader, "not leader");
    if (!whole) {
      ++counts_.copies_failed;
      return give_up(whole.error());
    }
    ++counts_.copies;
    // The copy may include later writes, so its ID must not equal the hash of any state. Readers
    // see a commit before the event loop learns that it is applied, so the commit index decides.
    // Those writes may have followed a change of the settings, so the label takes the newest ones.
    if (node_->core().commit() > applied) {
      attempt_->plan.label.state.id += "+";
      attempt_->plan.label.state.settings = database_state().settings;
    }
    upload(std::move(*whole));
  };
  node_->read(node::ReadLevel::linearizable, command.take(), seconds(30), attached_->guard(copied),
              {.stream = stream});
}

void AutoBackup::upload(std::shared_ptr<env::ScratchFile> copy) {
  // A deposed leader must not begin to replace its successor's backup.
  CHECK(is_attempt_current());
  attempt_->copy_bytes = copy->size();
  const auto work = [plan = attempt_->plan, copy = std::move(copy), scratch = store_.scratch(),
                     progress = attempt_->progress](env::ObjectStore& store) {
    auto outcome = upload_backup(store, plan, *copy, *scratch, *progress);
    copy->clear();  // Freeing a large file takes too long for the event loop.
    return outcome;
  };
  env::run_on(store_, work, attached_->guard([this](const Result<UploadOutcome>& outcome) {
    outcome ? uploaded(*outcome) : give_up(outcome.error());
  }));
}

void AutoBackup::uploaded(const UploadOutcome& outcome) {
  CHECK(attempt_);
  const UploadPlan plan = attempt_->plan;
  last_index_ = plan.label.index;
  last_duration_ = env_.clock.now() - attempt_->began;
  counts_.last_upload = env_.clock.wall();
  counts_.last_bytes = outcome.bytes;
  counts_.total_bytes += outcome.bytes;
  if (outcome.displaced) report_displaced(outcome);
  if (outcome.was_unreadable) report_unreadable(outcome);
  const bool is_diverted = outcome.key == plan.cluster_key;
  const std::string& key = is_diverted ? outcome.key : options_.key;
  const bool is_news = std::exchange(last_key_, key) != key;
  if (is_news || counts_.consecutive_failures > 0 || last_duration_ >= kProgressLogInterval())
    env_.log.write(LogLevel::info, "backup",
                   fmt::format("uploaded a backup of {} bytes to {}", outcome.bytes,
                               store_.describe(outcome.key)));
  is_upload_only_ = outcome.is_upload_only;
  if (is_attempt_current()) {
    leadership_->own = plan.label;
    leadership_->backup_time = plan.label.time;
    leadership_->is_diverted = is_diverted;
    const bool had_clock_warning = !clock_warning().empty();
    if (plan.is_key_unique && !is_diverted) leadership_->timestamped_key = outcome.key;
    if (const std::string text = clock_warning(); !text.empty() && (is_news || !had_clock_warning))
      env_.log.write(LogLevel::warning, "backup", text);
    if (is_news && (is_diverted || is_upload_only_))
      env_.log.write(LogLevel::warning, "backup", target_warning());
  }
  succeed(counts_.uploaded, plan.label.state);
}

void AutoBackup::succeed(std::uint64_t& counter, const BackupState& stored) {
  ++counter;
  counts_.consecutive_failures = 0;
  last_error_.clear();
  if (is_attempt_current()) {
    Leadership& known = *leadership_;
    known.stored = stored;
    known.covered_at = attempt_->began;
    known.is_covered = true;
    known.is_late = false;
    known.due = attempt_->began + options_.interval;
    if (known.own && known.own->state == stored && !attempt_->plan.is_key_unique)
      record_->add(*known.own, env_.clock.now());
    // The backup that could not be restored is gone. A failure here is retried at the next check.
    if (attempt_->plan.restore_failed && known.own && !known.is_diverted)
      node_->record_restore(false, {}, [](const Status&) {});
  }
  attempt_.reset();
}

void AutoBackup::give_up(const Error& error) {
  const bool is_current = is_attempt_current();
  const TimePoint now = env_.clock.now();
  const Duration backoff =
      std::min(kBackupRetryMin() * (1 << std::min<std::uint64_t>(counts_.consecutive_failures, 16)),
               kBackupRetryMax());
  // A long attempt is followed by a pause of the same length.
  const Duration delay = std::min(options_.interval, std::max(backoff, now - attempt_->began));
  attempt_.reset();
  if (!is_current) return;
  leadership_->due = now + delay;
  ++counts_.failed;
  ++counts_.consecutive_failures;
  last_error_ = error.text;
  env_.log.write(LogLevel::error, "backup",
                 fmt::format("automatic backup to {} failed and is retried in {}: {}",
                             store_.describe(options_.key),
                             to_string(std::chrono::ceil<milliseconds>(delay)), error.text));
}

bool AutoBackup::is_attempt_current() const {
  CHECK(attempt_);
  const raft::Core& core = node_->core();
  return leadership_ && core.role() == raft::Role::leader && core.term() == leadership_->term &&
         core.term() == attempt_->plan.label.term;
}

BackupState AutoBackup::database_state() const {
  const node::ClusterSettings settings = cluster_settings(*node_);
  return {.id = fmt::format("{:016x}", node_->newest_hash().hash),
          .foreign_keys = settings.foreign_keys,
          .settings = node::CarriedSettings::of(settings)};
}

}  // namespace lockstep::api
