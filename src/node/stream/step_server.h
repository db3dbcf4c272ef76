// The leader's side of streams (docs/internals/transactions.md): it runs their steps on the writer.
//
// What it has of a transaction is only a cache of the owner's record. So it can suspend one, which
// rolls it back, and repeat the record at the next step. It does that when the client is idle, when
// the owner is silent, and in concurrent mode whenever another write waits. A concurrent
// transaction is repeated with its old rowids and times, and a locking one with current ones.
// An autocommit statement usually joins a batch of writes instead, and has no transaction here.
//
// Event-loop thread only. Each `done` is called once, in a later task, unless the node is
// destroyed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/stream_options.h"
#include "node/common/ticker.h"
#include "node/stream/conflict_log.h"
#include "node/stream/data_changes.h"
#include "node/stream/step.h"
#include "node/stream/takeover.h"
#include "node/write/proposer.h"

namespace lockstep::node {

class ReadGate;

class StepServer {
 public:
  struct Terms {
    bool may_write = true;
    std::shared_ptr<sql::Demand> demand = nullptr;  // If it ends, the transaction is rolled back.
    std::optional<wire::AttemptId> attempt = {};    // Absent if this node is the owner.
    bool needs_hold = false;                        // The step has been tried in a batch.
    StepOptions options = {};
  };
  // Is told when a transaction is rolled back between two of its steps.
  using AbortedFn = std::function<void(StreamId stream, const StreamError& why)>;

  // `self` is this node's Step::owner.
  StepServer(env::Env env, StreamOptions options, const raft::Options& raft, std::uint64_t self,
             Consensus& consensus, Proposer& proposer, ReadGate& gate, AbortedFn aborted);
  ~StepServer();
  StepServer(const StepServer&) = delete;
  StepServer& operator=(const StepServer&) = delete;

  void serve(Step step, Terms terms, StepFn done);
  // Forgets the owner's streams that are not listed, and tells it which of the others have failed.
  void on_list(const NodeId& from, const wire::OpenStreams& list);
  void heard_leader(const NodeId& leader) { takeover_.heard_leader(leader, env_.clock.now()); }
  // The core's role or term has changed.
  void status_changed();
  // Fills in what only the leader knows.
  void add_to(StreamsStatus& status) const;
  // The highest rowid of each table that a transaction would get again in a repeat, sorted by
  // table. Other writes generate higher ones.
  [[nodiscard]] sql::GeneratedKeys reserved_keys() const { return reserved_keys(nullptr); }

  // These three are for a planned transfer of leadership (step_server_transfer.cc).
  // Whether a stream has TEMP objects or attached databases, which exist only on this leader.
  [[nodiscard]] bool has_connections() const;
  // The stream that holds the writer, if it is between two steps and the next leader can repeat it.
  [[nodiscard]] std::optional<StreamId> movable_holder() const;
  // The owner of this stream is told to send its steps again, so that the stream stays movable.
  void freeze(std::optional<StreamId> stream) { frozen_ = stream; }

 private:
  struct Batched;
  struct Claim;
  struct Guest;
  struct Transaction;
  // Why a transaction must be repeated.
  enum class Cause : std::uint8_t { first_write, other_write, idle, other_idle, fault };
  using RowLocks = std::vector<std::pair<sql::RowId, StreamId>>;  // Sorted.
  // Lasts for an event, and checks the invariants at its end.
  class Checked {
   public:
    explicit Checked(StepServer& server);
    ~Checked();
    Checked(const Checked&) = delete;
    Checked& operator=(const Checked&) = delete;

   private:
    StepServer& server_;
  };

  // step_server.cc
  std::optional<StepReply> admit(Guest& guest, Step& step, bool may_write);
  void adopt(Guest& guest, Step& step);
  void queue(Guest& guest, bool goes_first);
  void acquire(Guest& guest, bool goes_first);
  void on_granted(Guest& guest);
  void run_step(Guest& guest);
  [[nodiscard]] std::shared_ptr<sql::StreamWork> work_for(Guest& guest);
  void prepare_repeat(Guest& guest, sql::StreamWork& work);
  void on_hold_ended(Guest& guest, const Result<Answer>& answer);
  void on_hold_lost(Guest& guest, const Error& error, bool was_granted);
  void finish(Guest& guest);
  void reply(Guest& guest, StepReply reply);
  void erase_if_done(Guest& guest);
  // step_server_batch.cc
  [[nodiscard]] bool can_batch(const Step& step, const Terms& terms) const;
  void join_batch(Step&& step, Terms&& terms, StepFn&& done);
  void on_batch_failed(Batched& batched, const Error& error);
  // step_server_claims.cc
  void issue_ticket(const Guest& guest, StepReply& reply) const;
  [[nodiscard]] ClaimResult judge_old_stream(const Guest& guest, bool has_writer) const;
  void queue_claim(Guest& guest);
  // Is called when the claim gets the writer. Returns false if it has been refused.
  bool accept_claim(Guest& guest);
  void refuse_claim(Guest& guest, ClaimResult result);
  void refuse_claims_against(std::uint64_t owner);
  static void use_claimed_stamps(Guest& guest, sql::StreamWork& work);
  // step_server_empty_commit.cc
  [[nodiscard]] bool may_commit_empty(const Guest& guest) const;
  void confirm_empty_commit(Guest& guest, raft::Position end);
  // step_server_fixed_time.cc
  static void use_fixed_time(Guest& guest, sql::StreamWork& work);
  // step_server_progress.cc
  // The reply to a step that has met its key or its fence.
  [[nodiscard]] StepReply key_reply(sql::StreamProgress& progress) const;
  void on_progress(Guest& guest, sql::StreamProgress progress);
  void share_replication(const Guest& guest, sql::StreamProgress::Writer writer);
  void record(Guest& guest, const sql::StreamProgress& progress, StepReply& reply);
  void log_conflict(const Transaction& transaction, const sql::StreamProgress& progress);
  [[nodiscard]] StepReply conflict_reply(const Transaction& transaction, bool is_overtaken) const;
  void drop_transaction(Guest& guest);
  // step_server_rows.cc
  [[nodiscard]] sql::GeneratedKeys reserved_keys(const Guest* except) const;
  [[nodiscard]] RowLocks row_locks() const;
  [[nodiscard]] static std::optional<StreamId> holder_of(const RowLocks& locks, sql::RowId row);
  [[nodiscard]] std::vector<sql::RowId> rows_to_wait_for(const Guest& guest) const;
  void begin_row_wait(Guest& guest, sql::RowId row);
  void add_row_waiter(const Guest& guest);
  [[nodiscard]] bool is_deadlocked(const Guest& guest, const RowLocks& locks) const;
  void wake_row_waiters();
  // step_server_suspension.cc
  [[nodiscard]] bool is_concurrent() const;
  [[nodiscard]] bool can_suspend(const Guest& guest) const;
  [[nodiscard]] std::uint64_t concurrent_cost_left(const Transaction& transaction) const;
  [[nodiscard]] std::optional<sql::Suspension> suspension_for(const Guest& guest) const;
  void yield_if_wanted(Guest& guest);
  [[nodiscard]] Cause cause_after_retry() const;
  void suspend(Guest& guest, Cause cause);
  void note_suspension(Guest& guest, Cause cause);
  void give_up_writer(Guest& guest);
  void abort(Guest& guest, StreamError why);
  void forget(Guest& guest);
  void sweep();
  [[nodiscard]] Duration silence_of(const Guest& guest, TimePoint now) const;
  [[nodiscard]] bool is_silent(const Guest& guest, TimePoint now) const;
  void check_limits(Guest& guest, TimePoint now);
  void log_stall(const Guest& guest, const std::string& what);
  void on_idle_holder(Guest& guest);
  void check_takeover();
  // step_server_invariants.cc
  void check_invariants() const;

  env::Env env_;
  const StreamOptions options_;
  const std::uint64_t self_;
  Consensus& consensus_;
  Proposer& proposer_;
  ReadGate& gate_;
  const AbortedFn aborted_;
  std::optional<Term> term_;  // Absent unless this node leads.
  Term previous_term_;        // Of the last entry before this leader's first.
  std::map<StreamId, std::unique_ptr<Guest>> guests_;
  std::map<std::uint64_t, TimePoint> heard_;  // When each owner last sent anything.
  std::set<std::uint64_t> reporters_;  // The owners that have sent a step or a list in this term.
  Takeover takeover_;
  DataChanges changes_;
  std::optional<StreamId> frozen_;
  std::vector<StreamId> collected_;    // Their steps wait for the end of the takeover.
  std::vector<StreamId> row_waiters_;  // Their steps wait for a row. The oldest is first.
  ConflictLog conflicts_;
  StreamsStatus::Suspensions suspensions_;
  std::uint64_t repeats_ = 0;
  ClaimCounts claims_ = {};
  std::uint64_t empty_commits_ = 0;
  std::size_t waiting_holds_ = 0;
  // Until then, a locking transaction whose commit was refused is expected to send it again.
  TimePoint awaits_commit_until_ = {};
  Ticker sweeper_;       // While there are guests, and during a takeover.
  Ticker row_waker_;     // While there are row waiters.
  unsigned events_ = 0;  // That have begun and not ended.
  Lifeline life_;
};

}  // namespace lockstep::node
