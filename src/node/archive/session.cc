#include "node/archive/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"

namespace lockstep::node {
namespace {

// Bounds the work that one log object causes on the event loop.
constexpr std::uint64_t kObjectEntriesMax = 4096;
// A leader without a quorum steps down within this many election timeouts.
constexpr int kDeposedWithin = 3;
constexpr const char* kOtherDatabase = "it ends with another database than this cluster had";

}  // namespace

ArchiveSession::ArchiveSession(ArchiveContext& context)
    : context_(context),
      target_(context.target),
      term_(context.consensus.core().term()),
      cluster_(context.consensus.committed_membership().cluster),
      writer_(context.rng.next()),
      began_(context.env.clock.now()),
      began_wall_(context.env.clock.wall()) {}

ArchiveSession::~ArchiveSession() {
  ArchiveStatus idle;
  idle.failures = target_.status.failures;
  idle.bases = target_.status.bases;
  idle.gaps = target_.status.gaps;
  target_.status = std::move(idle);
}

bool ArchiveSession::is_over() const {
  const raft::Core& core = context_.consensus.core();
  return core.role() != raft::Role::leader || core.term() != term_ ||
         context_.consensus.committed_membership().cluster != cluster_;
}

void ArchiveSession::tick() {
  if (history_.empty()) {
    if (!jobs_[kLog].busy) needs_new_history_ ? start_history() : find_history();
  } else {
    if (!jobs_[kBase].busy && (base_ || is_base_due())) copy_base();
    if (!jobs_[kRetention].busy) apply_retention();
    if (!jobs_[kLog].busy)
      ship_log(LOCKSTEP_BUG(archive_uncommitted) ? context_.consensus.core().durable_index()
                                                 : context_.applier.applied());
  }
  publish();
}

void ArchiveSession::log(LogLevel level, const std::string& line) const {
  context_.env.log.write(level, "archive", line);
}

void ArchiveSession::job_failed(Job job, const Error& error) {
  ++target_.status.failures;
  if (target_.status.error.empty())
    log(LogLevel::warning, "archiving failed and is being retried: " + error.text);
  jobs_[job].error = error.text;
}

void ArchiveSession::job_succeeded(Job job) {
  const bool had_failed = !std::exchange(jobs_[job].error, {}).empty();
  if (had_failed && std::ranges::all_of(jobs_, [](const auto& each) { return each.error.empty(); }))
    log(LogLevel::info, "archiving works again");
}

void ArchiveSession::publish() {
  ArchiveStatus& status = target_.status;
  status.active = true;
  status.history = history_;
  status.archived = archived_;
  status.base_time = newest_base_ ? std::optional(newest_base_->time) : std::nullopt;
  status.pending_since.reset();
  if (history_.empty())
    status.pending_since = began_wall_;
  else if (archived_ < context_.applier.applied())
    status.pending_since = context_.times.of(archived_.next(), context_.env.clock.wall());
  status.error.clear();
  for (const JobState& job : jobs_)
    if (status.error.empty()) status.error = job.error;
}

void ArchiveSession::read_pages(std::uint32_t first, std::uint32_t count,
                                std::function<void(Result<sql::PageRange>)> done) {
  env::run_on(
      context_.env.lanes, {env::LaneKind::apply, 0},
      [&database = context_.database, first, count] { return database.read_pages(first, count); },
      life_->guard([this, done = std::move(done)](Result<sql::PageRange> range) {
        if (!range && range.error().code != Errc::needs_migration)
          return context_.failed(range.error());
        if (!is_over()) done(std::move(range));
      }));
}

// Returns nullopt if the log was compacted beyond the range's index since it was read.
std::optional<ArchivedState> ArchiveSession::state_of(const sql::PageRange& range) const {
  const auto term = context_.consensus.core().term_at(range.index);
  if (!term) return std::nullopt;
  return ArchivedState{.term = *term,
                       .page_sum = range.page_sum,
                       .pages = range.pages,
                       .last_insert_id = range.last_insert_id,
                       .rows_affected = range.rows_affected};
}

void ArchiveSession::find_history() {
  target_.list(listing_prefix(), step(kLog, [this](const ArchiveTarget::Names& names) {
                 if (!is_over()) try_to_continue(read_catalog(*names));
               }));
}

void ArchiveSession::try_to_continue(const std::vector<ArchiveHistory>& histories) {
  const ArchiveHistory* best = nullptr;
  const ObjectName* tail = nullptr;
  const LogIndex applied = context_.applier.applied();
  const ArchiveHistory* ahead = nullptr;
  for (const ArchiveHistory& history : histories) {
    const ObjectName* its = history.tail();
    if (its == nullptr) continue;
    if (state_index(*its) > applied) {
      ahead = &history;
    } else if (tail == nullptr || state_index(*its) >= state_index(*tail)) {
      best = &history;
      tail = its;
    }
  }
  if (ahead != nullptr) {
    // Either a newer leader wrote that, or this cluster was started from an old copy of its disks.
    if (context_.env.clock.now() < began_ + kDeposedWithin * context_.election_timeout) return;
    if (best == nullptr) return abandon_history(ahead->name, "it is ahead of this cluster's log");
  }
  if (best == nullptr) return start_history();
  std::optional<ObjectName> base;
  if (best->newest_base_reaches(state_index(*tail))) base = best->bases.back();
  target_.get(to_string(*tail), step(kLog, [this, name = *tail, base](Result<std::string> bytes) {
                if (is_over()) return;
                auto body = decode_object(to_string(name), *bytes);
                if (!body) return abandon_history(name.history, body.error().text);
                const auto found = decode_archived_log(name, std::move(*body));
                if (!found) return abandon_history(name.history, found.error().text);
                const LogIndex index = state_index(name);
                // If the entry is compacted, ship_log() reports the gap.
                const auto term = context_.consensus.core().term_at(index);
                if (term && *term != found->state.term)
                  return abandon_history(name.history, "it ends with another entry than this log");
                history_ = name.history;
                newest_base_ = base;
                set_archived(index, found->state);
                log(LogLevel::info,
                    fmt::format("continuing history {} after index {}", history_, index.value));
                tick();
              }));
}

void ArchiveSession::abandon_history(const std::string& history, const std::string& why) {
  ++target_.status.gaps;
  log(LogLevel::warning,
      fmt::format("history {} cannot be continued: {}. Starting a new history; the time between "
                  "the two cannot be restored",
                  history, why));
  life_ = std::make_unique<Lifeline>();
  jobs_[kLog].busy = false;
  jobs_[kBase] = jobs_[kRetention] = {};
  needs_new_history_ = true;
  history_.clear();
  archived_ = {};
  newest_base_.reset();
  base_.reset();
  expired_.clear();
  start_history();
}

void ArchiveSession::start_history() {
  read_pages(1, 0, step(kLog, [this](const Result<sql::PageRange>& range) {
               const auto state = state_of(*range);
               if (!state) return;
               history_ = fmt::format("{}{:08x}", listing_prefix(), context_.rng.next() >> 32U);
               set_archived(range->index, *state);
               log(LogLevel::info,
                   fmt::format("starting history {} at index {}", history_, archived_.value));
               tick();
             }));
}

void ArchiveSession::set_archived(LogIndex index, const ArchivedState& state) {
  archived_ = index;
  state_ = state;
  context_.snapshotter.hold_for_archive(index);
  job_succeeded(kLog);
}

void ArchiveSession::ship_log(LogIndex through) {
  if (is_over()) return;
  // A cluster that was started from an old copy of its disks can reach the same index and term.
  const sql::DatabaseStatus database = context_.database.status();
  if (database.applied == archived_ && database.hash != state_.hash() &&
      !LOCKSTEP_BUG(archive_gap_ignored))
    return abandon_history(history_, kOtherDatabase);
  if (archived_ >= through) return;
  Consensus& consensus = context_.consensus;
  if (archived_.next() < consensus.core().first_index()) {
    if (!LOCKSTEP_BUG(archive_gap_ignored))
      return abandon_history(history_, fmt::format("the entries after index {} were compacted "
                                                   "before they could be archived",
                                                   archived_.value));
    archived_ = consensus.core().first_index().prev();
    if (archived_ >= through) return;
  }
  const LogIndex first = archived_.next();
  const LogIndex end = std::min(through.next(), first + kObjectEntriesMax);
  const std::uint64_t bytes = target_.policy.log_object_bytes;
  const auto cached = consensus.cache().take(first, end, kObjectEntriesMax, bytes);
  if (!cached.empty()) return upload_log(cached, through);
  jobs_[kLog].busy = true;
  consensus.fetch(first, end, bytes,
                  life_->guard([this, through](const std::vector<raft::Entry>& entries) {
                    upload_log(entries, through);
                  }));
}

void ArchiveSession::upload_log(const std::vector<raft::Entry>& entries, LogIndex through) {
  ArchivedLog object{.state = state_, .entries = {}};
  const WallTime now = context_.env.clock.wall();
  for (const raft::Entry& entry : entries) {
    object.state.term = entry.term;
    object.entries.push_back(
        {.term = entry.term, .time = context_.times.of(entry.index, now), .pages = {}});
    if (entry.kind != raft::EntryKind::pages) continue;
    const auto decoded = wire::decode_page_entry(entry.payload.view());
    if (!decoded) return context_.failed(decoded.error());
    if (!object.state.admits(decoded->header) && !LOCKSTEP_BUG(archive_gap_ignored))
      return abandon_history(history_, kOtherDatabase);
    object.state.advance(decoded->header);
    object.entries.back().pages = entry.payload;
  }
  const LogIndex last = entries.back().index;
  const std::string name = to_string(ObjectName{.history = history_,
                                                .kind = ObjectKind::log,
                                                .first = entries.front().index,
                                                .last = last,
                                                .part = 0,
                                                .time = object.entries.back().time,
                                                .writer = writer_});
  auto done = step(kLog, [this, last, state = object.state, through](const Status&) {
    set_archived(last, state);
    ship_log(through);
  });
  target_.put(
      name,
      [name, object = std::move(object)] {
        return encode_object(name, encode_archived_log(object));
      },
      std::move(done));
}

}  // namespace lockstep::node
