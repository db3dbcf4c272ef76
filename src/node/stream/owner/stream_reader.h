// Runs the statements of streams on the read pool. A statement outside a transaction, and the first
// one on a snapshot, waits until this node has applied a read index, so both are linearizable.
// A session read waits for its client's position instead (node/read/read_session.h).
// Event-loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/stream/owner/snapshot_pool.h"
#include "node/stream/streams.h"

namespace lockstep::node {

class StreamReader {
 public:
  struct Outcome {
    sql::StreamRead& read;  // It has an outcome, and is valid during the call.
    wire::Stamp stamp;
  };
  // What a job refers to must stay unchanged until `done` is called.
  struct Job {
    std::string& command;  // The reader stamps it.
    const sql::StreamState& state;
    StreamSnapshot* snapshot;  // Null outside a transaction. The reader advances its phase.
    bool only_describes;
    TimePoint started;
    std::shared_ptr<sql::Demand> demand;       // If it ends, the job fails.
    std::shared_ptr<sql::ResultStream> parts;  // May be null.
    ReadSession* session;                      // May be null.
    std::optional<WallTime> time;              // Without a value, it is the current one.
    // Is called once, unless the node stops. Only an error may come inside run().
    std::move_only_function<void(Result<Outcome>)> done;
  };

  // `node` outlives the reader.
  StreamReader(env::Env env, RequestSeeds seeds, const Streams::Parts& node);

  void run(Job job);
  [[nodiscard]] StreamsStatus::SessionReads session_reads() const { return session_reads_; }

 private:
  struct Running : Job {
    // It has its index, or has failed. What it refers to may be gone.
    bool is_decided = false;
  };
  using JobPtr = std::shared_ptr<Running>;

  void await_position(const JobPtr& job, LogIndex position);
  void read_in_session(const JobPtr& job, LogIndex position);
  void ask_index(const JobPtr& job);
  void read_at(const JobPtr& job, LogIndex index);
  void query(const JobPtr& job);

  env::Env env_;
  RequestSeeds seeds_;
  const Streams::Parts& node_;
  StreamsStatus::SessionReads session_reads_;
  Lifeline life_;
};

}  // namespace lockstep::node
