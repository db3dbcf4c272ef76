#include "node/archive/history_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/archive/catalog.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kRetentionPeriodMax{"archive_retention_period_max",
                                                std::chrono::hours(1)};
// Providers bill downloads, so an object is read again only after this time, or after the retention
// period if that is shorter.
constexpr Duration kReadBackPeriodMax = std::chrono::hours(24);
// Listings may be late, so an inspection is repeated after this time before its result counts.
constexpr Tunable<Duration> kSecondInspectionDelay{"archive_second_inspection_delay", seconds(3)};
constexpr Tunable<Duration> kUnlistedErrorAfter{"archive_unlisted_error_after", seconds(5)};

std::int64_t whole_ms(Duration duration) {
  return std::chrono::duration_cast<milliseconds>(duration).count();
}

// This is the injected bug archive_lists_on_loop.
void read_catalog_on_loop(ArchiveJob& job, const std::string& history) {
  job.run(
      [history](ArchivePlace& place) -> Result<std::vector<std::string>> {
        std::vector<std::string> names;
        TRY(place.visit(history, ObjectKind::log, {}, [&names](const ObjectName& name) {
          names.push_back(to_string(name));
          return true;
        }));
        return names;
      },
      [](const Result<std::vector<std::string>>& names) { read_catalog(*names); });
}

}  // namespace

HistoryKeeper::HistoryKeeper(ArchiveContext& context, const LogShipper& shipper,
                             const HistoryEnd* end)
    : context_(context),
      shipper_(shipper),
      base_(end != nullptr ? end->base : std::nullopt),
      may_resume_(end != nullptr),
      key_file_changes_(context.keys.changes()),
      owes_first_base_(!base_),
      marks_(context, [this] { tick(); }),
      inspection_(context),
      retention_(context),
      key_search_(context) {
  if (owes_first_base_) marks_.announce(context_.env.clock.wall());
}

void HistoryKeeper::tick() {
  marks_.tick();
  follow_key_file();
  // A restore that finds a base must find the marks too.
  if (owes_first_base_ && marks_.is_announcing()) return;
  const bool is_repair = has_old_key_ || !damage_.empty();
  if (!copier_ && (is_key_replaced_ || (is_repair ? context_.take_repair() : is_base_due()))) {
    is_key_replaced_ = false;
    std::optional<LogIndex> resumes_after;
    if (std::exchange(may_resume_, false)) resumes_after = base_ ? base_->first : LogIndex{};
    copier_ = std::make_unique<BaseCopier>(context_, shipper_, resumes_after,
                                           std::bind_front(&HistoryKeeper::finish_base, this));
  }
  if (copier_) copier_->tick();
  if (!base_ || context_.is_draining) return;
  if (context_.now() >= inspection_due_ && inspection_.is_ready()) inspect();
  if (context_.keys.is_encrypted() && context_.now() >= key_search_due_ && key_search_.is_ready())
    search_keys();
  if (!is_base_usable_ || suspects_damage_ || context_.is_cloned || !retention_.is_ready()) return;
  if (!expired_.empty()) return delete_more();
  if (context_.now() >= retention_due_) plan_deletions();
}

void HistoryKeeper::follow_key_file() {
  const KeyWatch& watch = context_.keys;
  // A key that was added or declared lost may make an inspection succeed.
  if (std::exchange(key_file_changes_, watch.changes()) != watch.changes()) inspection_due_ = {};
  const std::string previous = std::exchange(key_, watch.current());
  if (previous.empty() || previous == key_) return;
  // A base must not need two keys, so an unfinished one begins again.
  copier_.reset();
  may_resume_ = false;
  is_key_replaced_ = true;
  keys_.used.insert(previous);
  search_keys_again();
}

void HistoryKeeper::search_keys() {
  key_search_.run([cluster = context_.cluster(), known = key_witnesses_](
                      ArchivePlace& place) { return find_used_keys(place, cluster, known); },
                  [this, events = key_events_](Result<ObjectKeys> found) {
                    key_witnesses_ = std::move(*found);
                    // A result that is outdated, or comes from a listing without the base, may lack
                    // a key.
                    const bool is_current = events == key_events_ && base_ &&
                                            key_witnesses_.contains(to_string(*base_));
                    if (is_current) keys_ = {.is_complete = true};
                    for (const auto& [name, id] : key_witnesses_)
                      if (!id.empty()) keys_.used.insert(id);
                    if (events != key_events_) return;
                    key_search_due_ = context_.now() + (is_current ? retention_period()
                                                                   : context_.inspection_period());
                  });
}

void HistoryKeeper::search_keys_again() {
  ++key_events_;
  key_search_due_ = {};
}

Duration HistoryKeeper::retention_period() const {
  return std::min(context_.target.policy.retention / 4, kRetentionPeriodMax());
}

bool HistoryKeeper::is_base_due() const {
  if (!base_) return true;
  const auto last = tail();
  if (marks_.is_overtaken(last ? std::max(last->time, base_->time) : base_->time)) return true;
  const std::int64_t age = context_.env.clock.wall().unix_ms - base_->time.unix_ms;
  return shipper_.archived() > base_->first &&
         std::abs(age) >= whole_ms(context_.target.policy.base_interval);
}

std::optional<ObjectName> HistoryKeeper::tail() const {
  const std::optional<ObjectName>& tail = context_.known_tail;
  const bool is_own = tail && tail->kind == ObjectKind::log && tail->history == shipper_.history();
  return is_own ? tail : std::nullopt;
}

void HistoryKeeper::finish_base(ObjectName base) {
  if (std::exchange(owes_first_base_, false)) marks_.announce(base.time);
  base_ = std::move(base);
  copier_.reset();
  is_base_usable_ = true;
  suspects_damage_ = has_old_key_ = false;
  damage_.clear();
  cursor_ = {};
  inspection_due_ = retention_due_ = {};
  search_keys_again();
}

bool HistoryKeeper::add_corrupt(CorruptObjects found) {
  constexpr Tunable<std::size_t> kRememberedMax{"archive_corrupt_objects_max", 256};
  const std::size_t known = corrupt_.size();
  corrupt_.merge(found);
  const bool has_grown = corrupt_.size() > known;
  while (corrupt_.size() > kRememberedMax()) corrupt_.erase(corrupt_.begin());
  return has_grown;
}

void HistoryKeeper::inspect() {
  if (cursor_.is_at_end &&
      (context_.now() >= read_back_due_ || LOCKSTEP_BUG(archive_read_back_loops)))
    cursor_ = {};
  if (cursor_.parts == 0 && !cursor_.is_at_end)
    read_back_due_ =
        context_.now() + std::min(context_.target.policy.retention, kReadBackPeriodMax);
  Inspection inspection{.base = *base_, .tail = tail(), .corrupt = corrupt_, .cursor = cursor_};
  inspection_.run([inspection](ArchivePlace& place) { return inspect_history(place, inspection); },
                  [this, writer = base_->writer](Result<Inspection> found) {
                    add_corrupt(std::move(found->corrupt));
                    if (!base_ || base_->writer != writer) return;
                    base_ = found->base;
                    cursor_ = found->cursor;
                    inspection_due_ = context_.now() + context_.inspection_period();
                    if (!found->damage.empty()) return note_damage(*found);
                    suspects_damage_ = false;
                    is_base_usable_ = true;
                    has_old_key_ = found->has_old_key;
                    if (has_old_key_) context_.keys.report_new_key();
                    note_listing(*found);
                  });
}

void HistoryKeeper::note_damage(const Inspection& found) {
  if (!std::exchange(suspects_damage_, true)) {
    inspection_due_ = context_.now() + kSecondInspectionDelay();
    return;
  }
  LOCKSTEP_DEFENCE(archive_damage_repaired);
  damage_ = fmt::format("history {} is damaged: {}", shipper_.history(), found.damage);
  context_.log(
      LogLevel::warning,
      fmt::format("{}. Archiving a new base{}. Check what else deletes or changes objects "
                  "in the target",
                  damage_,
                  found.is_gap ? "; the time from the damage until then cannot be restored" : ""));
  if (found.is_gap) {
    ++context_.target.status.gaps;
    restorable_from_.reset();
  }
  base_.reset();
  // An unfinished base may need the damaged entries too.
  copier_.reset();
  may_resume_ = is_base_usable_ = false;
}

// The objects exist, so another upload would not help.
void HistoryKeeper::note_listing(const Inspection& found) {
  const LogIndex written = found.tail ? found.tail->last : LogIndex{};
  if (found.is_base_listed &&
      found.listed_through >= (unlisted_since_ ? unlisted_index_ : written)) {
    unlisted_since_.reset();
    listing_error_.clear();
    return;
  }
  if (LOCKSTEP_BUG(archive_upload_loops)) return base_.reset();
  if (!unlisted_since_) {
    unlisted_since_ = context_.now();
    unlisted_index_ = written;
  }
  const Duration waited = context_.now() - *unlisted_since_;
  inspection_due_ =
      std::min(inspection_due_, context_.now() + std::max(waited, kSecondInspectionDelay()));
  if (waited < kUnlistedErrorAfter()) return;
  ++context_.target.status.failures;
  listing_error_ = fmt::format(
      "listings of {} do not show objects that were written there, so a restore would not find "
      "them; check the path and the server",
      context_.target.workers.describe(context_.target.prefix));
}

void HistoryKeeper::plan_deletions() {
  const ArchivePolicy& policy = context_.target.policy;
  const Duration period = retention_period();
  if (LOCKSTEP_BUG(archive_lists_on_loop)) {
    retention_due_ = context_.now() + period;
    return read_catalog_on_loop(retention_, shipper_.history());
  }
  const WallTime cutoff{context_.env.clock.wall().unix_ms - whole_ms(policy.retention)};
  retention_.run(
      [cluster = context_.cluster(), history = shipper_.history(), cutoff, corrupt = corrupt_](
          ArchivePlace& place) { return plan_retention(place, cluster, history, cutoff, corrupt); },
      [this, period](Result<RetentionPlan> plan) {
        retention_due_ = context_.now() + period;
        if (add_corrupt(std::move(plan->corrupt))) inspection_due_ = {};
        if (!LOCKSTEP_BUG(archive_never_pruned)) expired_ = std::move(plan->expired);
        restorable_from_ = plan->restorable_from;
        tick();
      });
}

void HistoryKeeper::delete_more() {
  const auto last = tail();
  retention_.run(
      [expiry = expired_.back(), writer = last ? std::optional(last->writer) : std::nullopt](
          ArchivePlace& place) -> Result<std::optional<Expiry>> {
        TRY_ASSIGN(auto rest, delete_expired(place, expiry));
        if (!rest) TRY(delete_expired_settings(place, expiry, writer));
        return rest;
      },
      [this](Result<std::optional<Expiry>> rest) {
        CHECK(!expired_.empty());
        expired_.pop_back();
        if (*rest) expired_.push_back(std::move(**rest));
        if (expired_.empty()) search_keys_again();
        tick();
      });
}

void HistoryKeeper::describe(ArchiveStatus& status) const {
  for (const std::string* error :
       {copier_ ? &copier_->error() : &damage_, &damage_, &inspection_.error(), &retention_.error(),
        &key_search_.error(), &listing_error_})
    if (status.error.empty()) status.error = *error;
  marks_.describe(status);
  status.keys.used = keys_.used;
  status.keys.is_complete = keys_.is_complete;
  add_warning(status.warning, status.keys.warning("objects of this cluster's archive"));
  if (!base_ || !is_base_usable_) return;
  status.base_time = base_->time;
  status.restorable_from = std::min(restorable_from_.value_or(base_->time), base_->time);
  const auto last = tail();
  status.restorable_until = last ? std::max(last->time, base_->time) : base_->time;
}

void HistoryKeeper::check_invariants() const {
  // Retention deletes older bases only while the newest one is usable.
  CHECK(base_ || !is_base_usable_ || LOCKSTEP_BUG(archive_upload_loops));
  CHECK(!base_ || !owes_first_base_);
  CHECK(!base_ || damage_.empty());
  CHECK(unlisted_since_ || listing_error_.empty());
}

}  // namespace lockstep::node
