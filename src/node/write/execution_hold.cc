// Execution while a stream holds the executor. The hold is a batch of one Write, which is executed
// in many jobs. Once its transaction commits, it is sealed and proposed like any other batch.
#include <utility>

#include "base/check.h"
#include "node/write/execution.h"

namespace lockstep::node {

void Execution::hold(Write write, const wire::Room& room) {
  CHECK(is_ready());
  account_.acquire();
  const std::shared_ptr<WriterHold> hold = write.hold;
  Batch& batch = batch_.emplace(Batch{.writes = {}});
  batch.writes.push_back(std::move(write));
  batch.demands.emplace_back();
  batch.held.emplace(room);
  batch.started = batch.position_since = env_.clock.now();
  watcher_.start();
  hold->granted();
}

void Execution::run_held(std::uint64_t id, std::shared_ptr<sql::StreamWork> work, ProgressFn done) {
  if (!is_held() || holder().id != id) return;
  batch_->held->jobs.push_back({.work = std::move(work), .done = std::move(done)});
  poke();
}

void Execution::close_stream(sql::StreamId stream) {
  if (state_ != State::open) return;
  closed_streams_.push_back(stream);
  poke();
}

void Execution::close_streams() {
  start_job(
      [this, streams = std::exchange(closed_streams_, {})] {
        for (const sql::StreamId stream : streams) executor_->close_stream(stream);
        return true;
      },
      [](bool) {});
}

void Execution::continue_hold() {
  Batch& batch = *batch_;
  if (batch.writes.front().stop) {
    const auto abandon = [this] {
      executor_->abandon_stream();
      return true;
    };
    return start_job(abandon, [this](bool) { end_hold(); });
  }
  if (batch.held->jobs.empty()) return;
  HeldJob job = std::move(batch.held->jobs.front());
  batch.held->jobs.pop_front();
  batch.first = consensus_.core().last_index().next();
  batch.position_since = env_.clock.now();
  start_job(
      [this, work = std::move(job.work), demand = &batch.demands.front(), at = batch.first,
       room = batch.held->room] {
        HeldStep step{.progress = executor_->execute_stream(*work, demand, at, room)};
        if (step.progress && step.progress->writer == sql::StreamProgress::Writer::sealing)
          step.sealed = executor_->seal(at);
        return step;
      },
      [this, done = std::move(job.done)](HeldStep step) mutable {
        on_held_step(std::move(step), std::move(done));
      });
}

void Execution::on_held_step(HeldStep step, ProgressFn done) {
  if (!step.progress && is_storage_failure(step.progress.error())) {
    shut_down();
    return listener_.failed(std::move(step.progress).error());
  }
  if (is_discarded()) return;
  Write& write = batch_->writes.front();
  if (!step.progress) {
    const Error& error = step.progress.error();
    if (!write.stop)
      write.stop = {
          .code = Errc::invalid, .text = error.text, .reason = outcome_of_write(error).reason};
    return end_hold();
  }
  for (const std::string& warning : step.progress->warnings)
    env_.log.write(LogLevel::warning, "sql", warning);
  if (step.progress->conflict && step.progress->shortage.empty()) account_.add_conflict();
  const sql::StreamProgress::Writer writer = step.progress->writer;
  if (writer == sql::StreamProgress::Writer::sealing) {
    batch_->held.reset();
    batch_->executed.emplace().results.emplace_back();
  }
  done(std::move(*step.progress));
  if (writer == sql::StreamProgress::Writer::sealing) {
    on_sealed(std::move(step.sealed), batch_->first);
  } else if (writer != sql::StreamProgress::Writer::held) {
    Write released = std::move(write);
    batch_.reset();
    listener_.released(std::move(released));
  }
}

// The executor has undone the stream's work, and the Write has a `stop`.
void Execution::end_hold() {
  if (is_discarded()) return;
  give_back(0, std::nullopt);
  batch_.reset();
}

}  // namespace lockstep::node
