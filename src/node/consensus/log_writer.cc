#include "node/consensus/log_writer.h"

#include <algorithm>
#include <utility>

#include "base/instruments.h"
#include "storage/log/end_mark.h"
#include "storage/log/log_format.h"
#include "wire/page_entry.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kFullLogPause{"log_full_disk_pause", milliseconds(100)};
constexpr Tunable<Duration> kIdleSyncDelay{"log_idle_sync_delay", seconds(1)};

// Whether the write ends with an entry of a transaction that takes several entries.
bool ends_in_run(const raft::Write& write) {
  if (write.entries.empty() || write.entries.back().kind != raft::EntryKind::pages) return false;
  const auto last = wire::decode_page_entry(write.entries.back().payload.view());
  return last && !(last->header.begins && last->header.commits);
}

}  // namespace

raft::Write merge_writes(std::vector<raft::Write> writes) {
  raft::Write merged = std::move(writes.front());
  for (std::size_t i = 1; i < writes.size(); ++i) {
    auto& next = writes[i];
    merged.ticket = next.ticket;
    if (next.hard) merged.hard = std::move(next.hard);
    if (next.truncate_after) {
      const LogIndex keep = *next.truncate_after;
      std::erase_if(merged.entries,
                    [keep](const raft::Entry& entry) { return entry.index > keep; });
      // Whatever is on disk above `keep` goes, unless this batch itself already replaces it.
      if (merged.entries.empty())
        merged.truncate_after = std::min(merged.truncate_after.value_or(keep), keep);
    }
    std::move(next.entries.begin(), next.entries.end(), std::back_inserter(merged.entries));
  }
  return merged;
}

LogWriter::LogWriter(env::Env env, storage::RaftLog& log, storage::VoteFile& vote,
                     std::uint64_t batch_bytes_max, Listener listener)
    : env_(env),
      log_(log),
      vote_(vote),
      batch_bytes_max_(batch_bytes_max),
      listener_(std::move(listener)) {}

void LogWriter::add(raft::Write write) {
  queue_.push_back(std::move(write));
  pump();
}

// Without a note it is another try for those that wait.
void LogWriter::note(Note note, env::Task done) {
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this, note = std::move(note)] {
        if (note) notes_.push_back(note);
        return store_notes();
      },
      life_.guard([this, done = std::move(done)](Status status) mutable {
        if (status) return done ? done() : void();
        if (status.error().code != Errc::no_space)
          return listener_.failed(std::move(status).error());
        env_.turns.at(env_.clock.now() + kFullLogPause(),
                      life_.guard([this, done = std::move(done)]() mutable {
                        this->note(nullptr, std::move(done));
                      }));
      }));
}

// Log lane.
Status LogWriter::store_notes() {
  for (; !notes_.empty(); notes_.erase(notes_.begin())) TRY(notes_.front()(vote_));
  return {};
}

// Log lane. The hard state goes before the entries: a term or vote that is durable without them
// promises nothing that was told.
Status LogWriter::carry_out(raft::Write& write, const std::optional<storage::SpareAhead>& spare) {
  if (spare) TRY(log_.add_spare(*spare));
  TRY(store_notes());
  if (write.hard) TRY(vote_.store(*write.hard));
  if (write.truncate_after || !write.entries.empty()) TRY(log_.append(write));
  const Status named = vote_.store_newest(log_.newest());
  // If that has found no room, it is all that is left for the next try.
  if (!named) write = {.ticket = write.ticket, .hard = {}, .truncate_after = {}, .entries = {}};
  return named;
}

// Precondition: some wait.
std::size_t LogWriter::writes_of_next_batch() const {
  // A founding entry that found no room goes alone. The hard state of a later write would overtake
  // it, and a founder that died in between would have a vote, no log, and no right to found again.
  const auto& first = queue_.front().entries;
  if (disk_full_ && !first.empty() && first.front().index == LogIndex{1}) return 1;
  std::size_t count = 0;
  for (std::uint64_t bytes = 0; count < queue_.size(); ++count) {
    for (const raft::Entry& entry : queue_[count].entries) bytes += entry.payload.size();
    if (count > 0 && bytes > batch_bytes_max_) break;
  }
  return count;
}

void LogWriter::pump() {
  if (busy_ || queue_.empty()) return;
  busy_ = true;
  const auto count = static_cast<std::ptrdiff_t>(writes_of_next_batch());
  std::vector<raft::Write> writes = std::exchange(queue_, {});
  std::move(writes.begin() + count, writes.end(), std::back_inserter(queue_));
  writes.erase(writes.begin() + count, writes.end());
  // Shared, to be had again if the disk is full.
  auto write = std::make_shared<raft::Write>(merge_writes(std::move(writes)));
  const Ticket ticket = write->ticket;
  job_bytes_ = storage::encoded_batch_bytes(write->entries);
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this, write, spare = std::exchange(spare_, std::nullopt)] {
        Status status = carry_out(*write, spare);
        // Pages of zeros make short entries in a large transaction. They do not announce small
        // writes, and the zeros of a spare would compete with that transaction for the disk.
        auto wanted = log_.spare_wanted();
        if (wanted && ends_in_run(*write)) wanted.reset();
        return Outcome{std::move(status), std::move(wanted)};
      },
      life_.guard([this, ticket, write](Outcome outcome) mutable {
        if (outcome.status && outcome.wanted) write_ahead(std::move(*outcome.wanted));
        finish(ticket, std::move(write), std::move(outcome.status));
      }));
}

// Once for each segment, and one at a time: where there is no room for it, the log can do without.
void LogWriter::write_ahead(storage::SpareAhead spare) {
  if (spare.name == ahead_ || writing_ahead_ || spare_) return;
  writing_ahead_ = true;
  ahead_ = spare.name;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [&disk = env_.disk, spare] { return storage::write_spare(disk, spare); },
      life_.guard([this, spare](const Status& written) {
        writing_ahead_ = false;
        if (written)
          spare_ = spare;
        else if (written.error().code != Errc::no_space)
          listener_.failed(written.error());
      }));
}

void LogWriter::finish(Ticket ticket, std::shared_ptr<raft::Write> write, Status status) {
  if (status) {
    bytes_written_ += job_bytes_;
    if (job_bytes_ > 0 && !std::exchange(appended_at_, env_.clock.now())) sync_when_idle();
    busy_ = false;
    pump();
    if (std::exchange(disk_full_, false)) listener_.space(true);
    return listener_.persisted(ticket);
  }
  // The first failure is final: a second try could succeed with the data gone. A full disk is none:
  // nothing was appended (storage/log/raft_log.h).
  if (status.error().code != Errc::no_space) return listener_.failed(std::move(status).error());
  queue_.insert(queue_.begin(), std::move(*write));
  if (!std::exchange(disk_full_, true)) listener_.space(false);
  env_.turns.at(env_.clock.now() + kFullLogPause(), life_.guard([this] {
    busy_ = false;
    pump();
  }));
}

// A busy log needs no such sync, because each batch proves that the one before was complete.
void LogWriter::sync_when_idle() {
  const TimePoint due = *appended_at_ + kIdleSyncDelay();
  if (env_.clock.now() < due) {
    env_.turns.at(due, life_.guard([this] { sync_when_idle(); }));
    return;
  }
  appended_at_.reset();
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this] { return storage::sync_end_mark(env_.disk, log_.newest()); },
      life_.guard([this](Status synced) {
        if (!synced) listener_.failed(std::move(synced).error());
      }));
}

}  // namespace lockstep::node
