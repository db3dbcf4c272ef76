#include "host/auth/password_queue.h"

#include <algorithm>
#include <utility>

#include "env/slices.h"
#include "host/auth/password_hash.h"
#include "host/runtime/lane.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

PasswordQueue::PasswordQueue(Loop& loop)
    : completions_(std::make_shared<Completions>(loop)),
      lane_(std::make_unique<Lane>(
          *completions_, Lane::Traits{.name = "passwords", .has_low_cpu_priority = true})) {}

PasswordQueue::~PasswordQueue() {
  completions_->stop();
  lane_->ask_to_stop();
  lane_->join();
  completions_->drop();
}

void PasswordQueue::run(env::Task work, env::Task done) {
  lane_->add(std::move(work), std::move(done));
}

void PasswordQueue::ask(Question question, Done done) {
  Jobs& jobs = waiting_[question.user];
  auto job = std::ranges::find_if(jobs, [&](const Job& each) {
    return each.password == question.password && each.hash == question.hash;
  });
  if (job == jobs.end()) {
    if (jobs.size() == kWaitingMax) return done(std::nullopt);
    jobs.push_back({std::move(question.password), std::move(question.hash), {}});
    job = std::prev(jobs.end());
  }
  job->done.push_back(std::move(done));
  begin_next();
}

// One at a time, so that the lane's own queue stays empty and users can take turns.
void PasswordQueue::begin_next() {
  if (busy_ || waiting_.empty()) return;
  auto turn = waiting_.upper_bound(latest_);
  if (turn == waiting_.end()) turn = waiting_.begin();
  const auto job = std::make_shared<Job>(std::move(turn->second.front()));
  latest_ = turn->first;
  turn->second.erase(turn->second.begin());
  if (turn->second.empty()) waiting_.erase(turn);
  busy_ = true;
  const auto right = std::make_shared<bool>(false);
  run([job, right] { *right = fits(job->password, job->hash); },
      [this, job, right] {
        busy_ = false;
        begin_next();
        env::in_slices(completions_->loop, std::move(job->done),
                       life_.guard([right](Done done) { done(*right); }));
      });
}

}  // namespace lockstep::host
