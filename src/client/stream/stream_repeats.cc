// The part of Stream that continues a transaction on a new stream: as a claim while the fate of the
// old stream is unknown, and as a plain repeat once that is lost.
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "client/stream/stream.h"

namespace lockstep::client {

// Returns "", or why the transaction cannot continue.
std::string Stream::repeat(Call& call) {
  const Counters seen = server_.counters.values();
  std::optional<std::string> obstacle;
  while (!obstacle) {
    if (LOCKSTEP_BUG(client_repeat_loses_counters)) transaction_.record()->forget_baton();
    // A trigger or a default may call last_insert_rowid(), so the repeat needs the old counters.
    go_back_to(transaction_.record()->start());
    if (LOCKSTEP_BUG(client_repeat_counts_twice)) server_.counters.note_new_stream(seen);
    obstacle = call.wait() ? send_record(call, std::nullopt)
                           : "No node could repeat it within " + to_string(call.timeout());
  }
  if (obstacle->empty()) {
    server_.unsent_pragmas.clear();
  } else {
    end_on_server(false);
    replace();
    server_.counters.note_new_stream(seen);
  }
  return *obstacle;
}

bool Stream::can_claim() {
  const Record* const record = transaction_.record();
  return record != nullptr && server_.in_transaction && server_.owner &&
         !record->ticket().empty() && cluster_.size() > 1;
}

// If the claim fails, the old stream is the current one again, because it may still be there.
bool Stream::claim(Call& call) {
  ServerStream old = server_;
  const Record::Start& start = transaction_.record()->start();
  server_.baton = LOCKSTEP_BUG(client_claim_omits_baton) ? std::nullopt : start.baton;
  server_.counters = start.counters;
  server_.in_transaction = false;
  if (send_record(call, server_.owner) == "") return true;
  end_on_server(false);
  server_ = std::move(old);
  return false;
}

// Two streams have the transaction, and the commit of the old one is in doubt.
Reply Stream::commit_again(const Sent& sent, Call& call) {
  Pipeline request(server_.baton, sent);
  request.may_commit_empty = LOCKSTEP_BUG(second_commit_stores_no_key);
  Reply reply = call.commit_again(request);
  if (!call.has_first_commit()) return reply;
  // Using the key up needs the writer, which a failed COMMIT can still hold.
  ServerStream old = server_;
  if (reply.baton) note_stream(sent, reply, call);
  end_on_server(false);
  server_ = std::move(old);
  return call.settle_both(request, reply);
}

// Returns what repeat() does, or nothing if another attempt may succeed. It sends one request at a
// time, so that nothing runs after a result has differed. With `lost_owner`, it makes a claim.
std::optional<std::string> Stream::send_record(Call& call, std::optional<std::size_t> lost_owner) {
  // A claim takes the writer at once, because its reads would otherwise wait for a leader.
  const Statement begin_immediate("BEGIN IMMEDIATE");
  Record& record = *transaction_.record();
  const Record::Start& start = record.start();
  // The ticket and the stamps of a successful repeat replace the old ones.
  Record repeated(start);
  call.node.reset();
  for (const Record::Entry& entry : record.entries()) {
    const bool is_first = repeated.entries().empty();
    Sent sent;
    if (is_first && !LOCKSTEP_BUG(client_repeat_omits_pragmas))
      for (const Statement& each : start.unsent_pragmas) sent.push_back(&each);
    const std::size_t skipped = sent.size();
    for (const Statement& each : entry.statements) {
      if (const std::string name = server_.counters.lost_in(each); !name.empty())
        return "The client cannot repeat it, because it calls " + name + "()";
      sent.push_back(&each);
    }
    if (lost_owner && is_first && sent[skipped]->kind == Statement::Kind::begin_deferred)
      sent[skipped] = &begin_immediate;
    Pipeline request(server_.baton, sent);
    if (lost_owner && is_first) request.add_claim(record.ticket());
    const Reply reply = !lost_owner ? call.send(request)
                        : is_first  ? call.open_claim(request, *lost_owner)
                                    : call.continue_claim(request);
    if (reply.baton) note_stream(sent, reply, call);
    if (reply.code == Code::cluster_replaced)
      return "The client cannot repeat it, because " + reply.message;
    if (reply.is_stream_lost) {
      // A stream whose TEMP objects were dropped may still have been bound to its node. A baton
      // with which the request has run is still good, even if that new stream has expired.
      const bool is_refused = reply.code == Code::stream_expired && !reply.has_run;
      if (is_first && !lost_owner && (reply.has_new_stream || is_refused)) record.forget_baton();
      return std::nullopt;
    }
    if (is_first ? reply.is_transient() : reply.is_unsettled()) {
      end_on_server(false);
      return std::nullopt;
    }
    if (!repeated.add(sent, reply, skipped, server_.counters.values().last_insert_rowid) ||
        (repeated.entries().back().digest != entry.digest &&
         !LOCKSTEP_BUG(client_repeat_not_compared)))
      return "When the client repeated it, its results differed" +
             (reply.is_ok() ? "" : ": " + reply.message);
    server_.counters.note(sent, reply, true);
  }
  repeated.note_activity(cluster_.platform().now());
  record = std::move(repeated);
  return "";
}

}  // namespace lockstep::client
