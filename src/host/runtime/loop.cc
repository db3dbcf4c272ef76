#include "host/runtime/loop.h"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <ctime>
#include <deque>
#include <optional>
#include <utility>

#include "host/os/hardware.h"
#include "host/runtime/relay.h"
#include "host/runtime/turn_queue.h"

namespace lockstep::host {

namespace {

// So many turns may come before a job that waits for a quiet moment.
constexpr int kTurnsBeforeJobMax = 256;
// And none as long as this: where a long body comes or goes, they follow each other without a gap.
constexpr Duration kTurnBeforeJobMax = microseconds(100);

// To ask for a thread's time takes a system call: it is not done more often than this.
constexpr Duration kCpuLookInterval = milliseconds(1);
struct CpuLook {
  TimePoint at;
  Duration used;
};
constinit thread_local CpuLook last_cpu_look{};

Duration cpu_of_thread() {
  timespec used{};
  (void)::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

}  // namespace

struct Loop::State {
  Relay::Next step(Loop& loop);

  // 1: a hint that one thread runs it at a time; posting from other threads stays legal.
  boost::asio::io_context io{1};
  std::optional<TurnQueue> turns;
  Relay relay;
  std::deque<IdleJob*> jobs;  // in the order of their offers
  int turns_before_job = 0;
};

// Jobs run between the io_context's runs, never inside a handler: a thread inside a handler keeps
// completions to itself that another strand thread would have to see.
Relay::Next Loop::State::step(Loop& loop) {
  if (io.stopped()) return Relay::Next::end;
  if (jobs.empty()) {
    io.run_one();
    loop.end_turn(boot_time());
    return Relay::Next::step;
  }
  io.poll();
  loop.end_turn(boot_time());
  if (jobs.empty() || io.stopped()) return Relay::Next::step;
  if (!relay.can_lend()) {
    loop.pass_all_on();
    return Relay::Next::step;
  }
  IdleJob& job = *jobs.front();
  jobs.pop_front();
  turns_before_job = 0;
  job.begin_here();
  if (!relay.lend([&job] { job.work_here(); })) {
    job.done_late();
    return Relay::Next::standby;
  }
  loop.begin_turn();
  job.done_here();
  loop.end_turn(boot_time());
  return Relay::Next::step;
}

Loop::Loop() : now_(boot_time()), state_(std::make_unique<State>()) {
  state_->turns.emplace(*this);
}

Loop::~Loop() {
  drop_tasks();
}

WallTime Loop::wall() const {
  return wall_time();
}

void Loop::begin_turn() {
  const TimePoint now = boot_time();
  const bool was_long = in_turn_ && now - now_ > kTurnBeforeJobMax;
  end_turn(now);
  if (now - last_cpu_look.at >= kCpuLookInterval) last_cpu_look = {now, cpu_of_thread()};
  in_turn_ = true;
  now_ = now;
  ++turn_;
  if (state_->jobs.empty()) return;
  // The first is the turn that made the offer.
  const int turns = ++state_->turns_before_job;
  if (turns > kTurnsBeforeJobMax || (turns > 1 && was_long)) pass_all_on();
}

void Loop::end_turn(TimePoint now) {
  if (!std::exchange(in_turn_, false)) return;
  const Duration length = now - now_;
  longest_turn_ = std::max(longest_turn_, length);
  if (length <= std::max(longest_turn_cpu_, kCpuLookInterval)) return;
  const Duration cpu = std::min(length, cpu_of_thread() - last_cpu_look.used);
  longest_turn_cpu_ = std::max(longest_turn_cpu_, cpu);
}

bool Loop::offer(IdleJob& job) {
  if (!state_->relay.can_lend()) return false;
  if (state_->jobs.empty()) state_->turns_before_job = 0;
  state_->jobs.push_back(&job);
  return true;
}

void Loop::withdraw(IdleJob& job) {
  std::erase(state_->jobs, &job);
}

void Loop::pass_all_on() {
  for (IdleJob* each : std::exchange(state_->jobs, {})) each->pass_on();
}

boost::asio::io_context& Loop::io() {
  return state_->io;
}

void Loop::post(env::Task task) {
  state_->turns->post(std::move(task));
}

env::TimerId Loop::at(TimePoint when, env::Task task) {
  return state_->turns->at(when, std::move(task));
}

void Loop::cancel(env::TimerId timer) {
  state_->turns->cancel(timer);
}

void Loop::post_from_any_thread(env::Task task) {
  boost::asio::post(state_->io, std::move(task));
}

void Loop::run() {
  const auto guard = boost::asio::make_work_guard(state_->io);
  begin_turn();
  state_->relay.run([this] { return state_->step(*this); });
}

void Loop::stop() {
  state_->io.stop();
}

void Loop::drop_tasks() {
  state_->turns->drop();
}

}  // namespace lockstep::host
