// WriteQueue: writes whose clients do not wait for them (POST /db/execute?queue). Many requests
// become one log entry; what each would have done alone, it does.
//
// Requests of a batch are one transaction first. If that fails, nothing of it has happened, and the
// request it failed at is done by itself, those before and behind it in batches of their own. So no
// request feels another's errors, its BEGIN, its PRAGMA or what it costs.
//
// One batch is under way at a time, in the order in which requests came. It has a number of this
// queue's (wire::indexed_key), and is sent again until its fate is known: it happens once, however
// often leaders change. The queue is memory only: what has not been written when the process dies
// is lost, but it outlives a node that is opened again (attach(), detach()).
//
// A batch that is cancelled, exceeds -write-timeout, or fails kExecutionFailuresMax times for lack
// of memory or disk space is given up. Each of its requests then runs alone, and one that is given
// up alone is dropped and reported as failed. An earlier copy of the batch may have been applied,
// or may still arrive. So an empty batch with the same number, the fence, is committed first.
//
// Some errors, such as a full disk, store no key. So a batch that ends with an error also gets a
// fence if an earlier copy is in doubt. Like a deletion's key, a fence may use the disks' reserve.
//
// A batch whose outcome stays unknown until its key may have expired is not run again. Its
// requests are reported as failed, and the node logs an error.
//
// Turns only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/blob.h"
#include "base/instruments.h"
#include "base/log.h"
#include "base/result.h"
#include "env/clock.h"
#include "env/turns.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

class WriteQueue {
 public:
  struct Options {
    // Nobody else's, ever: it names this queue in the replicated data. 1 to 246 bytes.
    std::string name = {};
    std::uint64_t capacity = 1024;        // requests that wait for a batch; at least 1
    std::uint64_t batch_size = 128;       // requests; at least 1
    Duration timeout = milliseconds(50);  // from a batch's first request on; 0: until it is full
    bool transaction = false;             // each request is carried out whole or not at all
    // Of statements and values. One that is longer still fits alone.
    std::uint64_t bytes_max = 64u << 20;
    std::uint64_t batch_bytes_max = 1u << 20;
  };
  // What became of a request.
  struct Outcome {
    std::uint64_t sequence = 0;
    LogIndex raft_index;       // of the entry that did it; {0}: it asked for nothing
    std::uint64_t errors = 0;  // statements that failed, or 1 if the request failed as a whole
    std::string first_error;
    bool is_dropped = false;   // It was given up.
    bool is_in_doubt = false;  // It was given up, but may have been applied.
  };
  struct Status {
    std::uint64_t requests = 0;       // that are not written yet
    std::uint64_t bytes = 0;          // of these
    std::uint64_t last_sequence = 0;  // newest request that was written; 0: none yet
    std::uint64_t taken = 0;          // since the start, with those below
    std::uint64_t written = 0;
    std::uint64_t failed = 0;   // written, with errors
    std::uint64_t batches = 0;  // batches that did it
    std::uint64_t retries = 0;  // a batch was sent once more
    std::string waits_for;      // why the first batch was not written yet; empty: no reason
  };
  using DoneFn = std::move_only_function<void(const Outcome&)>;
  // Has a command carried out by whoever leads; not_leader, unknown, ...: may be tried again.
  using SendFn = std::function<void(std::string command, node::AnswerFn done)>;
  // As node::Node::aside(): for what is long.
  using AsideFn = std::function<void(env::Task work, env::Task done)>;
  // Returns an index that is known to be committed.
  using CommitFn = std::function<LogIndex()>;

  explicit WriteQueue(Options options);

  // A node is there that takes batches, until detach(). What was under way is sent again.
  // `log` may be null.
  void attach(const env::Clock& clock, env::Turns& turns, SendFn send, AsideFn aside,
              CommitFn commit_index, LogSink* log);
  // Nobody is told any more what comes of the requests that are here: their `done` is destroyed.
  void detach();

  // Why a request of this length is not taken now: busy (later it may be), out_of_service (this
  // queue is closed). Precondition, here and below: attached.
  [[nodiscard]] std::optional<Error> refuses(std::size_t bytes) const;
  // Takes a command of kind execute without a key; returns its sequence number, which grows from
  // one request to the next. `done` (may be null) is called once it is written. A command without
  // statements does nothing, but has all that came before it written at once.
  // Precondition: nothing refuses it.
  std::uint64_t put(std::string command, DoneFn done);

  // What is here is written without waiting for company.
  void hurry();
  // Takes no more requests, and writes what is here without waiting for company. `empty` is called
  // in a later turn, if it comes to that: not while nobody is attached.
  void close(std::function<void()> empty);

  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const Status& status() const { return status_; }
  // Of the newest requests with errors, oldest first.
  [[nodiscard]] const std::deque<Outcome>& failures() const { return failures_; }
  static constexpr std::size_t kFailuresMax = 256;
  // A longer text is cut.
  static constexpr Tunable<std::size_t> kErrorBytesMax{"queue_error_bytes_max", 500};
  static constexpr Tunable<unsigned> kExecutionFailuresMax{"queue_execution_failures_max", 10};

 private:
  struct Item {
    std::uint64_t sequence = 0;
    Blob command;
    TimePoint came{};
    DoneFn done;
    bool alone = false;  // it could take back, or put off, what others do in its transaction
  };
  using Items = std::vector<Item>;
  // What matters of the answer to a batch.
  struct Summary {
    LogIndex raft_index;
    std::uint64_t statements = 0;  // that have a result
    bool failed_whole = false;
    std::uint64_t errors = 0;
    std::string first_error;
    bool is_dropped = false;
    bool is_in_doubt = false;
  };

  void look();
  void look_at(TimePoint when);
  [[nodiscard]] bool is_due() const;
  void begin_batch();
  void send();
  void send_joined(const Items& batch);
  void answered(Result<node::Answer> answer);
  static Summary summary_of(const node::Answer& answer);
  void retry(const Error& error);
  void send_later(std::string why);
  void fenced(const sql::CommandResult& fence);
  void key_may_have_expired(LogIndex answered_at);
  Items take_batch();
  void conclude(const Summary& summary);
  void split(Items batch, const Summary& summary);
  void settle(Items batch, const Summary& summary);
  void run(bool is_long, env::Task work, env::Task done);

  const Options options_;
  Status status_;
  std::deque<Outcome> failures_;
  std::uint64_t last_sequence_ = 0;
  std::deque<Item> waiting_;
  std::uint64_t waiting_bytes_ = 0;
  bool hurries_ = false;  // what waits goes without company
  bool closed_ = false;
  std::function<void()> empty_;

  std::deque<Items> batches_;        // the first is under way; what was split off from it follows
  LogIndex number_;                  // of the first; no earlier entry can have carried it out
  bool is_in_doubt_ = false;         // a copy of the first may have been carried out
  unsigned tries_ = 0;               // of the first
  unsigned execution_failures_ = 0;  // of the first
  bool has_stored_result_ = false;   // a fence has found the key of the first taken
  std::optional<Summary> given_up_;  // how the first has failed; its fence is sent in its place
  bool sent_ = false;                // and its answer is awaited
  TimePoint next_try_{};

  const env::Clock* clock_ = nullptr;  // of the node that is attached, as the rest
  env::Turns* turns_ = nullptr;
  SendFn send_;
  AsideFn aside_;
  CommitFn commit_index_;
  LogSink* log_ = nullptr;
  TimePoint looks_at_ = kNever;
  std::optional<node::Lifeline> attached_;
};

}  // namespace lockstep::api
