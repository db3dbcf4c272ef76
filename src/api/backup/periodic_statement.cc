#include "api/backup/periodic_statement.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <memory>
#include <tuple>

#include "api/backup/node_requests.h"
#include "api/json/json_request.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kMaintenancePollInterval{"maintenance_poll_interval",
                                                     milliseconds(100)};
constexpr Tunable<Duration> kFollowerSkipsAfter{"maintenance_follower_skips_after",
                                                std::chrono::minutes(1)};
// A node that runs for a shorter time leaves no file.
constexpr Tunable<Duration> kFirstSaveDelay{"maintenance_first_save_delay", seconds(10)};

std::optional<WallTime> read_due_time(env::Disk& disk, const std::string& name) {
  const auto file = disk.open(name, env::OpenMode::existing);
  if (!file) return std::nullopt;
  std::array<char, 20> text{};
  const std::size_t length = (*file)->read(0, text).value_or(0);
  WallTime due;
  if (std::from_chars(text.data(), text.data() + length, due.unix_ms).ec != std::errc{})
    return std::nullopt;
  return due;
}

}  // namespace

void PeriodicStatement::attach(node::Node& node, env::Disk& disk) {
  CHECK(!attached_);
  node_ = &node;
  disk_ = &disk;
  attached_.emplace();
  if (options_.interval == Duration{}) return;
  if (runs_.next == WallTime{}) runs_.next = {env_.clock.wall().unix_ms + interval_ms()};
  const auto saved = std::make_shared<std::optional<WallTime>>();
  node.aside([saved, &disk, name = options_.file] { *saved = read_due_time(disk, name); },
             attached_->guard([this, saved] { resume(*saved); }));
}

void PeriodicStatement::resume(std::optional<WallTime> saved) {
  // A later time is left from a longer interval, or from a clock that was ahead.
  const WallTime latest{env_.clock.wall().unix_ms + interval_ms() * 3 / 2};
  if (saved && *saved > WallTime{} && *saved <= latest && !LOCKSTEP_BUG(maintenance_starved))
    runs_.next = *saved;
  else
    env_.turns.at(env_.clock.now() + std::min(kFirstSaveDelay(), options_.interval / 8),
                  attached_->guard([this] { save(); }));
  wait_until_due();
}

void PeriodicStatement::wait_until_due() {
  following_.reset();
  const std::int64_t wait =
      std::max<std::int64_t>(runs_.next.unix_ms - env_.clock.wall().unix_ms, 0);
  env_.turns.at(env_.clock.now() + milliseconds(wait), attached_->guard([this] { poll(); }));
}

void PeriodicStatement::poll() {
  const raft::Core& core = node_->core();
  const TimePoint now = env_.clock.now();
  if (core.role() == raft::Role::leader && node_->status().ready) return run();
  if (core.role() != raft::Role::follower || !core.leader())
    following_.reset();
  else if (!following_ || following_->first != core.term())
    following_ = {core.term(), now};
  else if (now - following_->second >= std::min(kFollowerSkipsAfter(), options_.interval / 4))
    return advance();
  env_.turns.at(now + kMaintenancePollInterval(), attached_->guard([this] { poll(); }));
}

void PeriodicStatement::run() {
  const auto done = [this, began = env_.clock.now()](const Result<node::Answer>& answer) {
    if (const Status ran = outcome_of(answer); ran) {
      ++runs_.succeeded;
      runs_.last = env_.clock.wall();
      runs_.last_duration = env_.clock.now() - began;
    } else {
      ++runs_.failed;
      env_.log.write(LogLevel::warning, "maintenance",
                     fmt::format("automatic {} failed and runs again in about {}: {}", options_.sql,
                                 to_string(options_.interval), ran.error().text));
    }
    advance();
  };
  node_->write(single_statement(options_.sql, {.kind = wire::CommandKind::execute}),
               attached_->guard(done));
}

// The next run is at least half an interval after this one. A follower may skip a run that was due
// days ago, so it counts from the due time. Otherwise it could miss the next run as the leader.
void PeriodicStatement::advance() {
  const WallTime now = env_.clock.wall();
  const WallTime last =
      node_->core().role() == raft::Role::leader ? now : std::min(now, runs_.next);
  const std::int64_t earliest = std::max(now.unix_ms, last.unix_ms + (interval_ms() / 2));
  runs_.next = {(earliest / interval_ms() + 1) * interval_ms()};
  save();
  wait_until_due();
}

// If this fails, a restart only moves the next run.
void PeriodicStatement::save() {
  node_->aside(
      [disk = disk_, name = options_.file, text = fmt::format("{:019}\n", runs_.next.unix_ms)] {
        if (const auto file = disk->open(name, env::OpenMode::create))
          std::ignore = (*file)->write(0, text);
      },
      [] {});
}

}  // namespace lockstep::api
