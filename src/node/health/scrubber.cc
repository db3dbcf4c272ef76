#include "node/health/scrubber.h"

#include <algorithm>
#include <utility>

#include "base/instruments.h"
#include "storage/inventory.h"
#include "storage/log_scrub.h"

namespace lockstep::node {
namespace {

constexpr Duration kStepInterval = milliseconds(100);
constexpr Duration kWatchIntervalMax = seconds(60);
constexpr std::uint64_t kPageBytes = 4096;
constexpr std::uint64_t kPagesPerBlock = 510;
// A job reads this much, or as much more as is due.
constexpr Tunable<std::uint64_t> kStepBytesMin{"scrub_step_bytes_min", 256u << 10};
constexpr Tunable<std::uint64_t> kStepBytesMax{"scrub_step_bytes_max", 4u << 20};
constexpr Tunable<std::uint64_t> kBlocksPerStep{"scrub_checksum_blocks", 64};
// A pass takes half of its time, but reads at least so much in a second.
constexpr std::uint64_t kBytesPerSecondMin = 1u << 20;

}  // namespace

Scrubber::Scrubber(env::Env env, Duration interval, Rng rng, Consensus& consensus,
                   storage::RaftLog& log, storage::VoteFile& vote, sql::Database& database,
                   Listener listener)
    : env_(env),
      interval_(interval),
      consensus_(consensus),
      log_(log),
      vote_(vote),
      database_(database),
      listener_(std::move(listener)),
      watcher_(env, std::clamp<Duration>(interval / 100, kStepInterval, kWatchIntervalMax),
               [this] { look(); }),
      worker_(env, kStepInterval, [this] { step(); }) {
  // Soon after the start, for who is restarted every day; and not all replicas at a time.
  const auto draw = static_cast<std::uint64_t>((interval / 20).count()) + 1;
  begin_at_ =
      env.clock.now() + interval / 100 + Duration(static_cast<Duration::rep>(rng.below(draw)));
}

void Scrubber::start() {
  if (interval_ > Duration::zero()) watcher_.start();
}

void Scrubber::look() {
  if (!listener_.may_work()) return;
  if (damage_ && listener_.may_leave()) return listener_.damaged(*damage_);
  if (part_ == Part::none && env_.clock.now() >= begin_at_) begin();
}

void Scrubber::begin() {
  const auto& core = consensus_.core();
  began_at_ = env_.clock.now();
  begin_at_ = began_at_ + interval_;
  status_.bytes_read = 0;
  // Of the log, what there is of it on average.
  status_.bytes = database_.status().pages * kPageBytes +
                  (core.durable_index().value - core.first_index().prev().value) * kPageBytes;
  part_ = Part::folder;
  at_ = 0;
  worker_.start();
}

// How much should have been read by now, and was not.
std::uint64_t Scrubber::bytes_due() const {
  const auto passed = static_cast<std::uint64_t>((env_.clock.now() - began_at_) / milliseconds(1));
  const auto time =
      std::max<std::uint64_t>(1, static_cast<std::uint64_t>((interval_ / 2) / milliseconds(1)));
  const std::uint64_t per_second = std::max(kBytesPerSecondMin, status_.bytes / time * 1000);
  const std::uint64_t due = passed * per_second / 1000;
  return due - std::min(due, status_.bytes_read);
}

void Scrubber::step() {
  if (working_ || !listener_.may_work() || bytes_due() < kStepBytesMin()) return;
  working_ = true;
  switch (part_) {
    case Part::none:
      working_ = false;
      return worker_.stop();
    case Part::folder:
      return find_files();
    case Part::vote:
      return mend_vote();
    case Part::sums:
      return mend_sums();
    case Part::pages:
      return read_pages();
    case Part::log:
      return find_batches();
  }
}

// A job is over, and maybe all of its part.
void Scrubber::done(std::uint64_t bytes, bool part_is_over) {
  working_ = false;
  status_.bytes_read += bytes;
  if (!part_is_over) return;
  at_ = 0;
  part_ = part_ == Part::log ? Part::none : static_cast<Part>(static_cast<std::uint8_t>(part_) + 1);
  if (part_ == Part::pages) at_ = 1;
  if (part_ == Part::log) at_ = consensus_.core().first_index().value;
  if (part_ != Part::none) return;
  ++status_.passes;
  status_.bytes_read = 0;
  worker_.stop();
}

void Scrubber::found(const std::string& what) {
  ++status_.findings;
  status_.last_finding = what;
  env_.log.write(LogLevel::error, "scrub", what);
}

// On the lane on which segments come and go.
void Scrubber::find_files() {
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this] {
        std::string names;
        for (const auto& lost : {storage::lost_files(env_.disk), log_.lost_segments()})
          for (const std::string& name : lost) names += (names.empty() ? "" : ", ") + name;
        return names;
      },
      life_.guard([this](const std::string& names) {
        if (!names.empty())
          found("files in the data directory were deleted or truncated: " + names +
                ". This node still has them open but may fail to restart: take a backup now (GET "
                "/db/backup)");
        done(0, true);
      }));
}

void Scrubber::mend_vote() {
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0}, [this] { return vote_.mend(); },
      life_.guard([this](Result<bool> mended) {
        if (!mended && mended.error().code != Errc::no_space)
          return listener_.failed(std::move(mended).error());
        if (mended.value_or(false))
          found("vote file: one of its two copies was damaged and has been rewritten");
        done(2 * kPageBytes, true);
      }));
}

void Scrubber::mend_sums() {
  const std::uint64_t blocks = database_.status().pages / kPagesPerBlock + 1;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [this, first = at_] { return database_.mend(first, kBlocksPerStep()); },
      life_.guard([this, blocks](Result<std::uint64_t> mended) {
        if (!mended && mended.error().code != Errc::no_space)
          return listener_.failed(std::move(mended).error());
        if (mended.value_or(0) > 0)
          found("manifest or page checksums: " + std::to_string(*mended) +
                " damaged blocks have been rewritten");
        at_ += kBlocksPerStep();
        done(kBlocksPerStep() * kPageBytes, at_ >= blocks);
      }));
}

void Scrubber::read_pages() {
  const std::uint64_t bytes = std::max(std::min(bytes_due(), kStepBytesMax()), kStepBytesMin());
  const auto count = static_cast<std::uint32_t>(bytes / kPageBytes);
  env::run_on(
      env_.lanes, {env::LaneKind::scrub, 0},
      [this, first = static_cast<std::uint32_t>(at_), count] {
        return database_.scrub(first, count);
      },
      life_.guard([this, count](Status read) {
        at_ += count;
        if (!read) {
          found(read.error().text);
          // An image mends whatever else there is; but a lone node gets none, and its operator is
          // to hear of all of it.
          if (read.error().code == Errc::corrupt && !damage_) damage_ = std::move(read).error();
        }
        done(count * kPageBytes, at_ > database_.status().pages);
      }));
}

void Scrubber::find_batches() {
  const auto& core = consensus_.core();
  at_ = std::max(at_, core.first_index().value);
  if (at_ > core.durable_index().value) return done(0, true);
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [this, from = LogIndex{at_}] { return log_.places(from, kStepBytesMin()); },
      life_.guard(
          [this](std::vector<storage::BatchPlace> places) { read_batches(std::move(places)); }));
}

void Scrubber::read_batches(std::vector<storage::BatchPlace> places) {
  struct Outcome {
    std::uint64_t bytes = 0;
    std::optional<storage::BatchPlace> damaged;
  };
  // The next step begins behind them; an entry of the last one again, if more was added since.
  if (places.empty()) return done(0, true);
  const LogIndex last = places.back().first + (places.back().header.count - 1);
  env::run_on(
      env_.lanes, {env::LaneKind::scrub, 0},
      [&disk = env_.disk, places = std::move(places)] {
        Outcome outcome;
        for (const auto& place : places) {
          outcome.bytes += storage::kBatchHeaderBytes + place.header.body_bytes;
          const Status read = storage::check_batch(disk, place);
          if (!read && read.error().code == Errc::corrupt) outcome.damaged = place;
        }
        return outcome;
      },
      life_.guard([this, last](const Outcome& outcome) {
        at_ = last.next().value;
        if (outcome.damaged) recheck(*outcome.damaged);
        done(outcome.bytes, at_ > consensus_.core().durable_index().value);
      }));
}

void Scrubber::recheck(const storage::BatchPlace& place) {
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0}, [this, place] { return log_.recheck(place); },
      life_.guard([this, place](Result<std::optional<LogIndex>> last) {
        if (!last) return listener_.failed(std::move(last).error());
        if (!*last) return;  // Legal: dropped meanwhile.
        found("raft log: the batch with entries " + to_string(place.first) + " to " +
              to_string(**last) +
              " is damaged; creating a snapshot so that the batch is no longer needed");
        listener_.forget_log();
      }));
}

}  // namespace lockstep::node
