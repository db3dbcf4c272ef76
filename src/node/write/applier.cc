#include "node/write/applier.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "env/slices.h"
#include "wire/page_entry.h"

namespace lockstep::node {
namespace {

constexpr Duration kSweepInterval = milliseconds(50);
constexpr Tunable<Duration> kFullDiskPause{"apply_full_disk_pause", milliseconds(100)};
// More entries are a job that is worth its while.
constexpr Tunable<std::uint64_t> kGatheredMax{"apply_gather_entries", 16};
// After a read, more are expected for so long.
constexpr Tunable<Duration> kReadersStay{"apply_expects_readers", seconds(10)};

// A failure after the first entry comes again with the next job.
Result<std::size_t> apply_all(sql::Database& database, std::span<const raft::Entry> entries) {
  TRY_ASSIGN(std::size_t count, database.apply(entries));
  while (count < entries.size()) {
    const auto more = database.apply(entries.subspan(count));
    if (!more) break;
    count += *more;
  }
  return count;
}

bool begins_run(const raft::Entry& entry) {
  return entry.kind == raft::EntryKind::pages && wire::begins_run(entry.payload.view());
}

}  // namespace

Applier::Applier(env::Env env, Options options, Consensus& consensus, sql::Database& database,
                 Listener listener)
    : env_(env),
      options_(options),
      consensus_(consensus),
      database_(database),
      listener_(std::move(listener)),
      applied_(database.status().applied),
      sweeper_(env, kSweepInterval, [this] { sweep(); }) {}

void Applier::poke() {
  if (busy_ || halted_ || is_stuck_) return;
  const auto& core = consensus_.core();
  const LogIndex committed = LOCKSTEP_BUG(dirty_read) ? core.durable_index() : core.apply_limit();
  const LogIndex limit = std::min(committed, next_mark());
  if (limit <= applied_ || gathers(committed)) return;
  busy_ = true;
  auto entries = consensus_.cache().take(applied_.next(), limit.next(), options_.batch_entries_max,
                                         options_.batch_bytes_max);
  if (entries.empty()) {
    load(applied_.next(), limit.next());
  } else {
    apply(std::move(entries));
  }
}

// Each job is a commit in the WAL, and on a busy processor stands between two appends.
bool Applier::gathers(LogIndex committed) {
  const TimePoint now = env_.clock.now();
  const bool is_wanted = consensus_.core().role() == raft::Role::leader || !waiters_.empty() ||
                         now < read_until_ || committed >= applied_ + kGatheredMax();
  if (is_wanted || now >= gather_until_) return false;
  if (std::exchange(will_look_, true)) return true;
  env_.turns.at(gather_until_, life_.guard([this] {
    will_look_ = false;
    poke();
  }));
  return true;
}

void Applier::expect_readers() {
  const TimePoint now = env_.clock.now();
  if (std::exchange(read_until_, now + kReadersStay()) <= now) poke();
}

LogIndex Applier::next_mark() const {
  return LogIndex{(applied_.value / options_.mark + 1) * options_.mark};
}

// After a restart the entries to replay are on disk only.
void Applier::load(LogIndex first, LogIndex end) {
  end = std::min(end, first + options_.batch_entries_max);
  consensus_.fetch(first, end, options_.batch_bytes_max, [this](std::vector<raft::Entry> entries) {
    // Committed entries are never truncated, so what was asked for is there.
    CHECK(!entries.empty());
    apply(std::move(entries));
  });
}

void Applier::apply(std::vector<raft::Entry> entries) {
  CHECK(entries.front().index == applied_.next());
  if (!halted_ && !listener_.may_apply(begins_run(entries.front()))) {
    busy_ = false;
    return;
  }
  entries.erase(std::find_if(entries.begin() + 1, entries.end(), begins_run), entries.end());
  const bool is_all = entries.back().index >= consensus_.core().apply_limit();
  gather_until_ = is_all ? env_.clock.now() + options_.gather : TimePoint{};
  listener_.applying(entries);
  std::vector<Term> terms;
  terms.reserve(entries.size());
  for (const auto& entry : entries) terms.push_back(entry.term);
  env::run_on(
      env_.lanes, {env::LaneKind::apply, 0},
      [this, entries = std::move(entries)] { return apply_all(database_, entries); },
      life_.guard([this, terms = std::move(terms)](Outcome outcome) {
        finish(std::move(outcome), terms);
      }));
}

void Applier::finish(Outcome outcome, const std::vector<Term>& terms) {
  busy_ = false;
  is_stuck_ = !outcome && outcome.error().code == Errc::diverged;
  if (!outcome && !is_stuck_ && outcome.error().code != Errc::no_space)
    return listener_.failed(std::move(outcome).error());
  if (halted_) {
    if (on_halted_) std::exchange(on_halted_, nullptr)();
    return;
  }
  if (is_stuck_) return listener_.stuck(std::move(outcome).error().text);
  if (!outcome) return wait_for_space();
  if (std::exchange(disk_full_, false)) listener_.space(true);
  const LogIndex first = applied_.next();
  applied_ = applied_ + *outcome;
  listener_.stands(applied_, database_.status().hash);
  consensus_.applied(applied_);
  // The next batch is on its way before this one is answered.
  poke();
  for (std::size_t i = 0; i < *outcome; ++i) listener_.applied({first + i, terms[i]});
  release_waiters();
  listener_.job_done();
}

// Nothing of the batch has happened: the same entries are applied once there is space.
void Applier::wait_for_space() {
  busy_ = true;
  if (!std::exchange(disk_full_, true)) listener_.space(false);
  env_.turns.at(env_.clock.now() + kFullDiskPause(), life_.guard([this] {
    busy_ = false;
    poke();
    if (halted_ && on_halted_) std::exchange(on_halted_, nullptr)();
  }));
}

void Applier::halt(std::move_only_function<void()> done) {
  halted_ = true;
  if (!busy_) return done();
  on_halted_ = std::move(done);
}

void Applier::when_applied(LogIndex index, TimePoint deadline,
                           std::move_only_function<void(bool)> task) {
  if (index <= applied_ || LOCKSTEP_BUG(read_before_applied)) return task(true);
  waiters_.emplace(index, Waiter{deadline, std::move(task)});
  consensus_.await_commit(index);
  sweeper_.start();
  poke();
}

void Applier::release_waiters() {
  if (waiters_.empty()) return;
  std::vector<Waiter> ready;
  while (!waiters_.empty() && waiters_.begin()->first <= applied_) {
    ready.push_back(std::move(waiters_.begin()->second));
    waiters_.erase(waiters_.begin());
  }
  env::in_slices(env_.turns, std::move(ready), life_.guard([](Waiter each) { each.task(true); }));
}

void Applier::sweep() {
  std::vector<Waiter> late;
  for (auto it = waiters_.begin(); it != waiters_.end();) {
    if (it->second.deadline > env_.clock.now()) {
      ++it;
      continue;
    }
    late.push_back(std::move(it->second));
    it = waiters_.erase(it);
  }
  if (waiters_.empty()) sweeper_.stop();
  env::in_slices(env_.turns, std::move(late), life_.guard([](Waiter each) { each.task(false); }));
}

}  // namespace lockstep::node
