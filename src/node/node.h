// Node: one member of the cluster, the same code in production and in the simulator. It owns the
// consensus core and drives storage and SQL through lanes; everything it does is a turn.
//
// Life: open() recovers from the disk (synchronously, before any turn), start() begins; destroying
// the node at any moment between turns is legal and is what a crash does.
//
// All member functions are turns. Each `done` is called exactly once, inside the call or in a later
// turn, unless the node is destroyed first; it may call back into the node, but not destroy it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "env/env.h"
#include "node/common/options.h"
#include "node/common/read_terms.h"
#include "node/common/types.h"
#include "raft/core.h"
#include "sql/database.h"
#include "wire/frames.h"

namespace lockstep::sql {
class StatementStatistics;
}

namespace lockstep::node {

class Streams;

class Node {
 public:
  // Recovers from env.disk. Failures: what went wrong with which file, in one line; nothing was
  // damaged. Errc::corrupt: perhaps peers can help (node/health/repair.h).
  static Result<std::unique_ptr<Node>> open(env::Env env, NodeOptions options);
  ~Node();

  // `serve` answers requests that other nodes forward to this one; `ended` is called once, at most.
  // The owner then destroys the node, not inside the call.
  void start(ServeForwardFn serve, std::function<void(End)> ended);
  // A frame arrived from the network. What is not for this node is dropped and counted. True: a
  // node of its own cluster has sent it.
  bool receive(std::string_view frame);

  // Proposes a command (kind execute or request). not_leader, no_leader, busy, refused: certainly
  // not executed. unknown, timeout: may or may not take effect. Only the leader proposes; see
  // forward(). invalid: it was rolled back, because `client` ended (null: it never does), or by
  // cancel_write() or NodeOptions::write_timeout. The entry that commits an `attempt` holds its
  // receipt, with sql::encode_answer() of the result if that is short.
  void write(std::string command, AnswerFn done, std::shared_ptr<sql::Demand> client = nullptr,
             std::optional<wire::AttemptId> attempt = {});
  // Interactive transactions (node/stream/streams.h).
  [[nodiscard]] Streams& streams();
  // The writes that this leader is executing, and the first of those that wait for it.
  [[nodiscard]] std::vector<RequestStatus> writes() const;
  // Rolls one of them back, unless it finishes first. False: there is no such write any more.
  bool cancel_write(std::uint64_t id);
  // The reads on this node that have taken more than 10 ms so far.
  [[nodiscard]] std::vector<RequestStatus> slow_reads() const;
  // Ends one of them, unless it finishes first. False: there is no such read any more.
  bool cancel_read(std::uint64_t id);
  // What the statements on this node have cost (sql/statistics/statistics.h).
  [[nodiscard]] sql::StatementStatistics& statistics();
  [[nodiscard]] const sql::StatementStatistics& statistics() const;
  // Reads at `level` with a command of kind `query`. none: any node, its applied state. weak: the
  // leader by its own belief. linearizable: any node, after a quorum round of the leader. strong:
  // the leader, through the log. Errors as for write(); a read that fails has no effect. `wait`
  // bounds how long linearizable waits for the round and for its index to be applied (timeout).
  void read(ReadLevel level, std::string command, Duration wait, AnswerFn done,
            ReadTerms terms = {});
  // Once the index is applied here; false: not in time.
  void when_applied(LogIndex index, Duration wait, std::move_only_function<void(bool)> done);
  // As Reader::is_read_only, on a read lane. `done` gets the command back, and
  // Errc::out_of_service if it is not known. `demand` may be null.
  void classify(std::string command, std::shared_ptr<sql::Demand> demand, ClassifiedFn done);
  // Does what takes long, and owns all that it touches, where nobody waits for it; then `done`.
  void aside(std::move_only_function<void()> work, std::move_only_function<void()> done);
  // Destroys what is long, before more is applied: so no results pile up that nobody will be told.
  void discard(sql::CommandResult result);
  // Sends a client's request to the leader, once. no_leader: not sent. not_leader: the other side
  // certainly did nothing (as is never retried here). unknown: the answer did not come in
  // `timeout`, or leadership moved meanwhile. The leader is told when there is no `demand` for the
  // answer any more (null: there always is).
  void forward(wire::Forward request, Duration timeout, ForwardFn done,
               std::shared_ptr<sql::Demand> demand = nullptr,
               ForwardLimit limit = ForwardLimit::total);
  // The rest of these need cluster version 2. This is like forward(), but a lost reply or a change
  // of leader is settled through the log (node/write/forwarder.h). refused, not_leader, no_leader,
  // busy: it has had no effect and never will. unknown: no leader was known for kLeaderWait.
  void attempt(wire::Forward request, AttemptTerms terms, AttemptFn done);
  // Sends a request to the member that owns its stream. not_found: it was not sent. timeout: the
  // member has been silent about it for `timeout`.
  void forward_to(const NodeId& owner, wire::Forward request, Duration timeout, ForwardFn done,
                  std::shared_ptr<sql::Demand> demand = nullptr);
  // The newest cluster version that this node knows to be committed.
  [[nodiscard]] wire::ClusterVersion cluster_version() const;
  // The ID of this node's cluster. It is nil before the node has one, and during a forced recovery.
  [[nodiscard]] ClusterId cluster_id() const;
  // Whether a forced recovery gave the cluster that ID.
  [[nodiscard]] bool was_recovered() const;
  // For how long no leader has been known: nullopt if one is, Duration::max() if none ever was.
  [[nodiscard]] std::optional<Duration> leaderless_for() const;
  // Leader only: adds, changes or (member empty) removes a member, whatever becomes of the
  // cluster. Since when it is one (raft::Member::since) is the leader's to say, and a new one is a
  // learner, who asks to be a voter once it is there. Done once the change is committed.
  // not_leader, invalid (no voter would be left, or the list of members would be too long), timeout
  // and unknown (it may be).
  void change_membership(NodeId id, std::optional<raft::Member> member,
                         std::move_only_function<void(Status)> done);
  // Leader only: removes a member; also a success if it is none, as far as is committed and proven
  // by a read round. refused: of those that would be left no majority answers (unless `force`).
  // Otherwise as above.
  void remove_member(const NodeId& id, bool force, std::move_only_function<void(Status)> done);
  // Leader only: changes the cluster's settings from an entry on; done once it is committed.
  // invalid: the cluster version is too low, or a preferred leader is no voter. Otherwise it fails
  // like change_membership(). Setting the preferred leaders ends their pause.
  void change_settings(SettingsChange change, std::move_only_function<void(Status)> done);
  // Leader only: sets ClusterSettings::restore_failed, and the enforcement of foreign keys if it is
  // given. It completes and fails like change_settings().
  void record_restore(bool failed, std::optional<bool> foreign_keys,
                      std::move_only_function<void(Status)> done);
  // Leader only: raises the cluster version (wire/cluster_version.h); done once that is committed.
  // invalid: the version is lower than the cluster's, or a member does not support it. refused: a
  // member did not respond, or the membership changed. Otherwise as change_membership().
  void raise_version(wire::ClusterVersion version, std::move_only_function<void(Status)> done);
  // Nobody asks for recover_members any more, and status().recovering was false.
  void recovery_finished();
  // The process is stopping: the node leaves new streams to the leader, and asks for no admission
  // and no vote, because it would stay behind as a dead member.
  void set_stopping();
  // Other members may be found at these Raft addresses.
  void meet(const std::vector<std::string>& addresses);

  // Leader only: hands leadership to `target`, or to the most up-to-date voter. invalid: no such
  // voter, or none at all. not_leader. busy: a transfer is under way. timeout: it did not come
  // about, and this node leads on. Success once the next leader is known, or for long none is.
  // It pauses the preference for leaders, unless the node is stopping.
  void transfer_leadership(std::optional<NodeId> target,
                           std::move_only_function<void(Status)> done);
  // A snapshot now: durable point, checkpoint, and a log that keeps `keep` entries behind it (or as
  // many as usual). False: nothing was new. no_space, busy. Without `done` it is the clock's, and
  // is counted only if `durable_point_entries` have come since the last that was.
  void snapshot(std::optional<std::uint64_t> keep,
                std::move_only_function<void(Result<bool>)> done);

  // The hash of this node's database at `index`, once that is applied; nothing: where it stands.
  // timeout: it is not applied in time. not_found: no batch ended there lately (the text says where
  // some did).
  void hash_at(std::optional<LogIndex> index, Duration wait,
               std::move_only_function<void(Result<wire::HashPoint>)> done);

  // Asks the other members whether they are there. Done once all have answered; for who was heard
  // lately it waits a second, for others a moment.
  void probe_members(std::move_only_function<void(const Answered&)> done);

  // Ends the reads and the write that are under way, so that the lanes' owner need not wait for
  // them. What they answer is worth nothing: the node's destruction comes next.
  void end_reads();

  [[nodiscard]] NodeStatus status() const;
  // When the applied state was last all that a leader called committed (node/read/lag.h).
  [[nodiscard]] std::optional<TimePoint> current_at() const;
  // For oracles: the core and, between lane jobs, the database.
  [[nodiscard]] const raft::Core& core() const;
  [[nodiscard]] LogIndex applied() const;
  // The newest index at which the database's hash is known; index 0: none.
  [[nodiscard]] wire::HashPoint newest_hash() const;
  // Single members of status(), for oracles that look after every step.
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] bool is_removed() const;
  [[nodiscard]] std::uint64_t wal_bytes() const;
  [[nodiscard]] LogIndex durable() const;
  [[nodiscard]] std::uint64_t snapshots() const;

 private:
  struct State;
  explicit Node(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::node
