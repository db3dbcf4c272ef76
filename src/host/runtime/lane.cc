#include "host/runtime/lane.h"

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "host/os/disk_wait.h"
#include "host/os/file_mapping.h"
#include "host/runtime/out_of_memory.h"

namespace lockstep::host {

namespace {

// A job of up to this long costs the strand less than it saves.
constexpr auto kShortJobMax = milliseconds(1);
// After a longer one so many go to the lane's own thread: what is slow now is slow for a while.
constexpr unsigned kJobsAfterALongOne = 8;
// A lone request takes some five turns from job to job. A strand is busy that had many more of them
// since the lane's last job, at a higher rate than this.
constexpr std::uint64_t kIdleTurnsMax = 24;
constexpr Duration kIdleTurnInterval = microseconds(100);

// This gives the calling thread a tenth of the usual weight (sched(7)). With much less, a thread
// that is preempted while it holds a lock would delay the threads that wait for it. Since
// Linux 6.12, a thread that wakes up preempts another at once only if that has the longer time
// slice.
void lower_cpu_priority() {
  struct {
    std::uint32_t size, policy;
    std::uint64_t flags;
    std::int32_t nice;
    std::uint32_t priority;
    std::uint64_t slice_ns, deadline, period;
  } attributes{};  // See sched_setattr(2).
  if (::syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
  attributes.nice = std::min(attributes.nice + 10, 19);
  attributes.slice_ns = 20'000'000;
  (void)::syscall(SYS_sched_setattr, 0, &attributes, 0);
}

void lower_disk_priority() {
  constexpr int kThisThread = 1;       // IOPRIO_WHO_PROCESS
  constexpr int kIdleClass = 3 << 13;  // IOPRIO_CLASS_IDLE
  (void)::syscall(SYS_ioprio_set, kThisThread, 0, kIdleClass);
}

}  // namespace

void Completions::add(Lane& lane, env::Task done) {
  {
    const std::lock_guard lock(mutex_);
    finished_.push_back({&lane, std::move(done)});
    if (std::exchange(wake_up_posted_, true)) return;
  }
  loop.post_from_any_thread([self = shared_from_this()] { self->deliver(); });
}

// Strand thread. Unless stopped, the lanes are there.
void Completions::deliver() {
  std::deque<Finished> round;
  {
    const std::lock_guard lock(mutex_);
    wake_up_posted_ = false;
    round.swap(finished_);
  }
  while (!round.empty() && !stopped_) {
    Finished next = std::move(round.front());
    round.pop_front();
    loop.begin_turn();
    next.lane->delivered();
    next.done();
  }
}

void Completions::drop() {
  std::deque<Finished> dropped;
  const std::lock_guard lock(mutex_);
  dropped.swap(finished_);
}

Lane::Lane(Completions& completions, Traits traits)
    : completions_(completions), traits_(std::move(traits)) {
  thread_ = start_thread_or_exit([this] { serve(); });
  (void)::pthread_setname_np(thread_.native_handle(), traits_.name.c_str());
}

void Lane::add(env::Task work, env::Task done) {
  Job job{std::move(work), std::move(done)};
  if (offered_) {
    completions_.loop.withdraw(*this);
    pass_on();
  }
  const bool alone = undelivered_++ == 0;
  if (alone && may_offer() && completions_.loop.offer(*this)) {
    offered_ = std::move(job);
  } else {
    queue(std::move(job));
  }
}

void Lane::ask_to_stop() {
  if (std::exchange(offered_, std::nullopt)) completions_.loop.withdraw(*this);
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_up_.notify_all();
}

void Lane::join() {
  thread_.join();
  std::unique_lock lock(mutex_);
  wake_up_.wait(lock, [this] { return !lent_; });
  jobs_.clear();
}

// Whether the strand could as well do it, and jobs were short lately.
bool Lane::may_offer() {
  if (!traits_.offers || strand_is_busy()) return false;
  const unsigned slow = slow_.load(std::memory_order_relaxed);
  if (slow > 0) slow_.store(slow - 1, std::memory_order_relaxed);
  return slow == 0;
}

bool Lane::strand_is_busy() {
  const Loop& loop = completions_.loop;
  const std::uint64_t turns = loop.turn() - std::exchange(last_turn_, loop.turn());
  const Duration time = loop.now() - std::exchange(last_time_, loop.now());
  return turns > kIdleTurnsMax && time < kIdleTurnInterval * static_cast<Duration::rep>(turns);
}

void Lane::queue(Job job) {
  ++elsewhere_;
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  wake_up_.notify_all();
}

// While the job is lent out to the strand thread the lane's own thread waits: the strand may have
// gone on with another thread and queued more.
void Lane::begin_here() {
  ++here_;
  running_ = std::move(*offered_);
  offered_.reset();
  const std::lock_guard lock(mutex_);
  lent_ = true;
}

void Lane::done_here() {
  {
    const std::lock_guard lock(mutex_);
    lent_ = false;
  }
  delivered();
  env::Task done = std::move(running_.done);
  done();
}

// One step, seen from the lane's thread and from the strand, which may go on at once.
void Lane::done_late() {
  const std::lock_guard lock(mutex_);
  completions_.add(*this, std::move(running_.done));
  lent_ = false;
  wake_up_.notify_all();
}

void Lane::pass_on() {
  Job job = std::move(*offered_);
  offered_.reset();
  queue(std::move(job));
}

void Lane::run(Job& job) {
  const auto began = std::chrono::steady_clock::now();
  is_serving_read() = traits_.serves_reads;
  if (traits_.measures_disk_wait) measured_disk_wait() = Duration::zero();
  job.work();
  if (const auto waited = std::exchange(measured_disk_wait(), std::nullopt))
    disk_wait_.store(*waited, std::memory_order_relaxed);
  is_serving_read() = false;
  job.work = nullptr;
  if (std::chrono::steady_clock::now() - began > kShortJobMax)
    slow_.store(kJobsAfterALongOne, std::memory_order_relaxed);
}

// Jobs that have not begun stay in the queue, because the event loop must destroy their tasks.
void Lane::serve() {
  if (traits_.has_low_cpu_priority) lower_cpu_priority();
  if (traits_.has_low_disk_priority) lower_disk_priority();
  for (;;) {
    std::unique_lock lock(mutex_);
    wake_up_.wait(lock, [this] { return (!jobs_.empty() && !lent_) || stopping_; });
    if (stopping_) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    run(job);
    completions_.add(*this, std::move(job.done));
  }
}

}  // namespace lockstep::host
