// The part of Stream that follows the server's stream, and replaces it when it is lost.
#include <algorithm>
#include <array>
#include <utility>

#include "base/bugs.h"
#include "client/stream/stream.h"

namespace lockstep::client {
namespace {

constexpr int kRollbackAttempts = 3;

void append_each(std::vector<const Statement*>& sent, std::span<const Statement> statements) {
  for (const Statement& each : statements) sent.push_back(&each);
}

Reply lost_transaction(ErrorCode code, const std::string& cause) {
  return {std::move(code), std::string(kTransactionLost) + cause + ". Run it again"};
}

}  // namespace

// Runs at least one statement of the batch, or fails.
Reply Stream::exchange(Batch& batch, Call& call) {
  const bool was_open = is_open_;
  // After the BEGIN, a description would open the snapshot on a node of release 0.6.0.
  const bool sends_begin = unsent_begin_ && batch.rest.front().kind != Statement::Kind::describe;
  has_failed_keep_alive_ = false;
  while (true) {
    if (has_lost_objects_) return {Code::sqlite_error, "the statement did not run"};
    // The statements before one that calls a lost counter may make its value right again.
    const std::span own(batch.rest.begin(), std::ranges::find_if(batch.rest, [&](const auto& each) {
                          return !counters_.lost_in(each).empty();
                        }));
    if (own.empty()) return {Code::sqlite_error, counters_.refuse(batch.rest.front())};
    const Pragmas pragmas = unsent_pragmas_;
    Sent sent;
    append_each(sent, pragmas);
    if (sends_begin) sent.push_back(&*unsent_begin_);
    const std::size_t first_own = sent.size();
    append_each(sent, own);

    // The request may change the schema, even if this call never sees its response.
    const std::optional<std::int64_t> version = std::exchange(schema_version_, std::nullopt);
    Reply reply = send(batch, sent, call);
    if (call.is_unknown) return reply;
    if (reply.code == Code::claimed) continue;
    if (reply.code == Code::cluster_replaced) {
      replace();
      call.cluster_id.clear();
      if (was_open) return lost_transaction(Code::transaction_aborted, ": " + reply.message);
      continue;
    }
    // Only STREAM_EXPIRED proves that a commit has had no effect, and never will have.
    if (was_open && record_ && reply.is_stream_lost && reply.results.empty() &&
        (!batch.commits || reply.code == Code::stream_expired) && !reply.is_intended()) {
      const std::string obstacle = repeat(call);
      if (obstacle.empty()) continue;
      return lost_transaction(batch.commits ? reply.code : Code::transaction_aborted,
                              ". " + obstacle);
    }
    const Counters before = counters_.values();
    note_reply(sent, reply, call);
    note_schema_version(own, reply, version);
    const bool stands = was_open || !reply.is_transient();
    const bool has_results = reply.results.size() > first_own;
    if (stands || batch.commits) {
      for (std::size_t i = first_own; i < reply.results.size(); ++i) {
        if (sent[i]->creates_objects) (baton_ ? has_objects_ : has_lost_objects_) = true;
        may_have_dropped_objects_ |= sent[i]->drops_objects;
        note_result(*sent[i], reply.results[i]);
        batch.rest = batch.rest.subspan(1);
        if (batch.receiver) batch.receiver(std::move(reply.results[i]));
      }
    }
    if (stands) {
      if (reply.has_run && sends_begin) unsent_begin_.reset();
      return reply;
    }
    // The caller has seen nothing of this transaction, so it can start again.
    end_on_server(false);
    if (has_results && !batch.commits) {  // A rollback does not restore the server's counters.
      if (has_objects_) return reply;
      replace();
      counters_.note_new_stream(before);
    }
    // STREAM_EXPIRED gives the reason for an earlier end, not for that of this statement.
    const bool was_stopped =
        reply.is_intended() && reply.code != Code::stream_expired && reply.reason != "idle";
    if (call.is_in_doubt || was_stopped || !call.wait()) return reply;
  }
}

Reply Stream::send(const Batch& batch, const Sent& sent, Call& call) {
  call.node = is_open_ || has_objects_ ? owner_ : std::nullopt;
  if (call.has_first_commit()) return commit_again(sent, call);
  Pipeline request(baton_, sent);
  // Without a stored key, a lost response means a repeat. That must be possible, and is not worth
  // the risk for a transaction that has reported changes.
  request.may_commit_empty =
      batch.commits && record_ && sent.back()->kind == Statement::Kind::commit &&
      counters_.values().total_changes == record_->start().counters.values().total_changes;
  if (can_claim() && !call.has_tried_claim) call.claim = [this, &call] { return claim(call); };
  Reply reply = send_pipeline(batch, request, call);
  call.claim = nullptr;
  return reply;
}

Reply Stream::send_pipeline(const Batch& batch, const Pipeline& request, Call& call) const {
  if (!batch.commits) return call.send(request);
  if (!batch.only_reads) return call.commit(request, is_open_);
  if (!has_objects_) return call.read(request);
  // These reads run on the writer, which would store each result with its key. The baton is
  // accepted once and the stream's loss is an error, so none can run twice.
  Reply reply = call.send(request);
  call.is_in_doubt = !reply.has_run && reply.is_unsettled();
  return reply;
}

void Stream::note_reply(const Sent& sent, const Reply& reply, const Call& call) {
  const bool was_open = is_open_;
  const std::size_t pragma_count = unsent_pragmas_.size();
  const std::int64_t rowid = counters_.values().last_insert_rowid;
  if (!was_open && reply.has_run && reply.in_transaction)
    record_.emplace(Record::Start{baton_, pragmas_, unsent_pragmas_, counters_});
  if (LOCKSTEP_BUG(client_pragmas_dropped_unsent)) unsent_pragmas_.clear();
  if (reply.has_run && reply.baton) {
    note_stream(sent, reply, call);
    if (reply.results.size() >= pragma_count) unsent_pragmas_.clear();
    if (has_objects_ &&
        (reply.code == Code::transaction_aborted || reply.code == Code::outcome_unknown)) {
      end_on_server(true);
      replace();
    }
  } else if (reply.has_run || reply.code == Code::stream_expired ||
             reply.code == Code::already_committed ||
             (reply.is_transient() && has_objects_ && !is_open_ &&
              reply.code != Code::unavailable)) {
    replace();
  }
  counters_.note(sent, reply, baton_.has_value());
  if (!is_open_ || has_objects_) {
    record_.reset();
  } else if (reply.has_run) {
    if (record_ && !record_->add(sent, reply, pragma_count, rowid)) record_.reset();
    if (record_) record_->note_activity(cluster_.platform().now());
  }
}

void Stream::note_stream(const Sent& sent, const Reply& reply, const Call& call) {
  baton_ = reply.baton;
  is_open_ = reply.in_transaction;
  has_c_api_ = reply.counters.has_value();
  owner_ = call.node;
  cluster_id_ = call.cluster_id;
  const auto may_lock = [](const Statement* each) {
    return each->kind != Statement::Kind::read && each->kind != Statement::Kind::begin_deferred;
  };
  uses_writer_ |= reply.used_writer ? *reply.used_writer : std::ranges::any_of(sent, may_lock);
}

// Tries only briefly, because the server ends a transaction whose client is silent.
void Stream::end_on_server(bool closes) {
  if (!is_open_ && !(closes && has_objects_)) return;
  const Statement undo("ROLLBACK");
  const Pipeline request(baton_, std::array{&undo}, closes);
  Reply reply;
  for (int i = 0; i < kRollbackAttempts; ++i) {
    Call call(cluster_, {}, cluster_id_);
    call.node = owner_;
    reply = call.attempt_briefly(request);
    if (reply.has_run || !reply.is_unsettled() || call.met_silence) break;
  }
  if (!reply.has_run && reply.is_unsettled() && LOCKSTEP_BUG(client_keeps_baton_of_lost_rollback)) {
    is_open_ = false;
    return;
  }
  // The ROLLBACK of a lost stream succeeds, but its new baton has no TEMP objects.
  if (!reply.baton || reply.in_transaction || reply.is_transient() ||
      (has_objects_ && reply.has_new_stream))
    return replace();
  baton_ = reply.baton;
  is_open_ = false;
}

// After a failure the baton stays, so the next statement meets the loss and deals with it.
void Stream::keep_alive() {
  check_process();
  if ((!is_open_ && !has_objects_) || has_failed_keep_alive_) return;
  Call call(cluster_, {}, cluster_id_);
  call.node = owner_;
  const Reply reply = call.attempt_briefly(Pipeline(baton_, {}));
  const bool is_lost = reply.has_new_stream && !LOCKSTEP_BUG(keep_alive_hides_lost_objects);
  has_failed_keep_alive_ = !reply.baton || is_lost || reply.in_transaction != is_open_;
  if (reply.is_intended()) record_.reset();
  if (has_failed_keep_alive_) return;
  baton_ = reply.baton;
  if (record_) record_->note_activity(cluster_.platform().now());
}

void Stream::replace() {
  baton_.reset();
  owner_.reset();
  cluster_id_.clear();
  schema_version_.reset();
  is_open_ = false;
  if (!LOCKSTEP_BUG(client_pragmas_lost)) unsent_pragmas_ = pragmas_;
  has_lost_objects_ |=
      std::exchange(has_objects_, false) && !LOCKSTEP_BUG(client_hides_lost_objects);
  counters_.note_new_stream(counters_.values());
}

}  // namespace lockstep::client
