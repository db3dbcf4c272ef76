// Sends each step to whichever node leads, again and again until its outcome is known or it is
// given up. It numbers the attempts, and adds the record when the leader may lack it. A stream has
// at most one step here. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/stream/owner/stream_record.h"
#include "node/stream/step.h"
#include "node/stream/streams.h"

namespace lockstep::node {

class StepSender {
 public:
  struct Outcome {
    Step step;  // With the number of its last attempt, and without the record.
    // Its status is neither `retry` nor `needs_record`. With `done`, it has details for between one
    // and all of the step's commands, if there are any.
    StepReply reply;
    Term term;  // Of the last attempt.
    bool was_retried = false;
    // Why the step was given up. The reply may still say that it has taken effect.
    std::optional<StreamError> stop = {};

    // The transaction fails because of `stop`, whatever the reply says.
    [[nodiscard]] bool is_stopped() const;
    // The transaction has ended for the owner, but the leader may still have it.
    [[nodiscard]] bool is_left_open() const;
  };
  struct Job {
    Step step;  // Without a number and without the record.
    bool may_commit = false;
    // Null if the transaction has none. It must stay unchanged until `done` is called.
    const StreamRecord* record = nullptr;
    bool begins = false;  // See TransactionRecord::begins.
    // Returns the stream's request or null. A request can begin and end during a handover.
    std::move_only_function<const StreamRequest*()> request;
    // Is called once, in a later task, unless the node is destroyed.
    std::move_only_function<void(Outcome)> done;
  };

  // `node` outlives the sender.
  StepSender(env::Env env, const Streams::Parts& node) : env_(env), node_(node) {}

  // Precondition: !is_sending(job.step.stream).
  void send(Job job);
  // Makes no further attempt, and asks the leader to end the present one. The first reason counts.
  // Precondition: is_sending(stream).
  void stop(StreamId stream, StreamError why);

  [[nodiscard]] bool is_sending(StreamId stream) const { return sending_.contains(stream); }
  [[nodiscard]] std::size_t size() const { return sending_.size(); }
  // The number of the latest attempt of any stream.
  [[nodiscard]] std::uint64_t last_number() const { return last_number_; }

 private:
  struct Sending {
    Job job;
    std::shared_ptr<sql::Demand> demand = std::make_shared<sql::Demand>();
    std::optional<StreamError> stop = {};
    Term term = {};
    unsigned failures = 0;
    TimePoint first_failure = {};
  };

  void attempt(Sending& sending);
  void on_reply(Sending& sending, StepReply reply);
  void retry(Sending& sending, const StepReply& reply);
  void finish(Sending& sending, StepReply reply);

  env::Env env_;
  const Streams::Parts& node_;
  std::map<StreamId, Sending> sending_;
  std::uint64_t last_number_ = 0;
  Lifeline life_;
};

// The error for a transaction that would have to be repeated because of `cause`, and cannot be.
[[nodiscard]] StreamError unrepeatable_error(const std::string& cause);

}  // namespace lockstep::node
