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
  const bool was_open = transaction_.is_open();
  // After the BEGIN, a description would open the snapshot on a node of release 0.6.0.
  std::optional<Statement> begin;
  if (transaction_.unsent_begin() != nullptr &&
      batch.rest.front().kind != Statement::Kind::describe)
    begin = *transaction_.unsent_begin();
  has_failed_keep_alive_ = false;
  while (true) {
    if (objects_ == Objects::lost) return {Code::sqlite_error, "the statement did not run"};
    // The statements before one that calls a lost counter may make its value right again.
    const std::span own(batch.rest.begin(), std::ranges::find_if(batch.rest, [&](const auto& each) {
                          return !server_.counters.lost_in(each).empty();
                        }));
    if (own.empty()) return {Code::sqlite_error, server_.counters.refuse(batch.rest.front())};
    const Pragmas pragmas = server_.unsent_pragmas;
    Sent sent;
    append_each(sent, pragmas);
    if (begin) sent.push_back(&*begin);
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
    if (transaction_.record() != nullptr && reply.is_stream_lost && reply.results.empty() &&
        (!batch.commits || reply.code == Code::stream_expired) && !reply.is_intended()) {
      const std::string obstacle = repeat(call);
      if (obstacle.empty()) continue;
      return lost_transaction(batch.commits ? reply.code : Code::transaction_aborted,
                              ". " + obstacle);
    }
    const CounterState before = server_.counters;
    const bool had_objects = holds_objects();
    const bool may_restart = !was_open && !batch.commits && reply.has_run && reply.is_transient();
    const std::optional<std::string> baton = may_restart ? server_.baton : std::nullopt;
    note_reply(sent, reply, call);
    note_schema_version(own, reply, version);
    const bool stands = was_open || !reply.is_transient();
    const bool has_results = reply.results.size() > first_own;
    if (stands || batch.commits) {
      for (std::size_t i = first_own; i < reply.results.size(); ++i) {
        if (sent[i]->creates_objects) objects_ = server_.baton ? Objects::held : Objects::lost;
        may_have_dropped_objects_ |= sent[i]->drops_objects;
        note_result(*sent[i], reply.results[i]);
        batch.rest = batch.rest.subspan(1);
        if (batch.receiver) batch.receiver(std::move(reply.results[i]));
      }
    }
    if (stands) {
      // The BEGIN has failed, or an error has ended the transaction in its first request.
      if (reply.has_run && begin && !transaction_.is_open()) transaction_.reset();
      return reply;
    }
    // The caller has seen nothing of this transaction, so it can start again.
    end_on_server(false);
    // A rollback does not restore the server's counters, but the earlier baton has them.
    if (may_restart && (has_results || !server_.baton)) {
      if (holds_objects()) return reply;
      go_back_to(
          {had_objects ? std::nullopt : baton, {}, had_objects ? pragmas_ : pragmas, before});
      if (had_objects) server_.counters.note_new_stream(before.values());
    }
    // STREAM_EXPIRED gives the reason for an earlier end, not for that of this statement.
    const bool was_stopped =
        reply.is_intended() && reply.code != Code::stream_expired && reply.reason != "idle";
    if (call.is_in_doubt || was_stopped || !call.wait()) return reply;
  }
}

Reply Stream::send(const Batch& batch, const Sent& sent, Call& call) {
  call.node = server_.in_transaction || holds_objects() ? server_.owner : std::nullopt;
  if (call.has_first_commit()) return commit_again(sent, call);
  Pipeline request(server_.baton, sent);
  // Without a stored key, a lost node means a repeat. That must be possible, and is not worth
  // the risk for a transaction that has reported changes.
  const Record* const record = transaction_.record();
  request.may_commit_empty =
      batch.commits && record != nullptr && sent.back()->kind == Statement::Kind::commit &&
      server_.counters.values().total_changes == record->start().counters.values().total_changes;
  if (can_claim() && !call.has_tried_claim) call.claim = [this, &call] { return claim(call); };
  Reply reply = send_pipeline(batch, request, call);
  call.claim = nullptr;
  return reply;
}

Reply Stream::send_pipeline(const Batch& batch, const Pipeline& request, Call& call) const {
  if (!batch.commits) return call.send(request);
  if (!batch.only_reads) return call.commit(request, server_.in_transaction);
  if (!holds_objects()) return call.read(request);
  // These reads run on the writer, which would store each result with its key. The baton is
  // accepted once and the stream's loss is an error, so none can run twice.
  Reply reply = call.send(request);
  call.is_in_doubt = !reply.has_run && reply.is_unsettled();
  return reply;
}

void Stream::note_reply(const Sent& sent, const Reply& reply, const Call& call) {
  const std::size_t pragma_count = server_.unsent_pragmas.size();
  const std::int64_t rowid = server_.counters.values().last_insert_rowid;
  // After a transient error, exchange() rolls the new transaction back and starts it again.
  std::optional<Record::Start> start;
  if (!server_.in_transaction && reply.has_run && reply.in_transaction && !reply.is_transient())
    start = {server_.baton, pragmas_, server_.unsent_pragmas, server_.counters};
  if (LOCKSTEP_BUG(client_pragmas_dropped_unsent)) server_.unsent_pragmas.clear();
  if (reply.has_run && reply.baton) {
    note_stream(sent, reply, call);
    if (reply.results.size() >= pragma_count) server_.unsent_pragmas.clear();
    if (holds_objects() &&
        (reply.code == Code::transaction_aborted || reply.code == Code::outcome_unknown)) {
      end_on_server(true);
      replace();
    }
  } else if (reply.has_run || reply.code == Code::stream_expired ||
             reply.code == Code::already_committed ||
             (reply.is_transient() && holds_objects() && !server_.in_transaction &&
              reply.code != Code::unavailable)) {
    replace();
  }
  server_.counters.note(sent, reply, server_.baton.has_value());
  if (!server_.in_transaction) {
    if (transaction_.is_open()) transaction_.reset();
    return;
  }
  if (start)
    transaction_.open(Record(*std::move(start)),
                      sent[pragma_count]->kind == Statement::Kind::savepoint);
  Record* const record = transaction_.record();
  if (record == nullptr || !reply.has_run) return;
  if (!holds_objects() && record->add(sent, reply, pragma_count, rowid)) {
    record->note_activity(cluster_.platform().now());
  } else {
    transaction_.drop_record();
  }
}

void Stream::note_stream(const Sent& sent, const Reply& reply, const Call& call) {
  server_.baton = reply.baton;
  server_.in_transaction = reply.in_transaction;
  server_.has_c_api = reply.counters.has_value();
  server_.has_fixed_time = reply.has_fixed_time;
  server_.owner = call.node;
  server_.cluster_id = call.cluster_id;
  const auto may_lock = [](const Statement* each) {
    return each->kind != Statement::Kind::read && each->kind != Statement::Kind::begin_deferred;
  };
  if (reply.used_writer ? *reply.used_writer : std::ranges::any_of(sent, may_lock))
    transaction_.note_writer();
}

// Tries only briefly, because the server ends a transaction whose client is silent.
void Stream::end_on_server(bool closes) {
  if (!server_.in_transaction && !(closes && holds_objects())) return;
  const Statement undo("ROLLBACK");
  const Pipeline request(server_.baton, std::array{&undo}, closes);
  Reply reply;
  for (int i = 0; i < kRollbackAttempts; ++i) {
    Call call(cluster_, {}, server_.cluster_id);
    call.node = server_.owner;
    reply = call.attempt_briefly(request);
    if (reply.has_run || !reply.is_unsettled() || call.met_silence) break;
  }
  if (!reply.has_run && reply.is_unsettled() && LOCKSTEP_BUG(client_keeps_baton_of_lost_rollback)) {
    server_.in_transaction = false;
    return;
  }
  // The ROLLBACK of a lost stream succeeds, but its new baton has no TEMP objects.
  if (!reply.baton || reply.in_transaction || reply.is_transient() ||
      (holds_objects() && reply.has_new_stream))
    return replace();
  server_.baton = reply.baton;
  server_.in_transaction = false;
}

// After a failure the baton stays, so the next statement meets the loss and deals with it.
void Stream::keep_alive() {
  check_process();
  if ((!server_.in_transaction && !holds_objects()) || has_failed_keep_alive_) return;
  Call call(cluster_, {}, server_.cluster_id);
  call.node = server_.owner;
  const Reply reply = call.attempt_briefly(Pipeline(server_.baton, {}));
  const bool is_lost = reply.has_new_stream && !LOCKSTEP_BUG(keep_alive_hides_lost_objects);
  has_failed_keep_alive_ =
      !reply.baton || is_lost || reply.in_transaction != server_.in_transaction;
  if (reply.is_intended()) transaction_.drop_record();
  if (!has_failed_keep_alive_) {
    server_.baton = reply.baton;
    if (Record* const record = transaction_.record())
      record->note_activity(cluster_.platform().now());
  }
  check_invariants();
}

void Stream::replace() {
  server_.baton.reset();
  server_.owner.reset();
  server_.cluster_id.clear();
  schema_version_.reset();
  server_.in_transaction = false;
  if (!LOCKSTEP_BUG(client_pragmas_lost)) server_.unsent_pragmas = pragmas_;
  if (holds_objects())
    objects_ = LOCKSTEP_BUG(client_hides_lost_objects) ? Objects::none : Objects::lost;
  server_.counters.note_new_stream(server_.counters.values());
}

// The node that has already seen the baton refuses it once, with BATON_REUSED.
void Stream::go_back_to(const Record::Start& start) {
  replace();
  server_.baton = start.baton;
  server_.unsent_pragmas = start.unsent_pragmas;
  server_.counters = start.counters;
}

}  // namespace lockstep::client
