// The part of Stream that continues a transaction on a new stream: as a claim while the fate of the
// old stream is unknown, and as a plain repeat once that is lost.
#include <tuple>
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "client/stream/stream.h"

namespace lockstep::client {

// Returns "", or why the transaction cannot continue.
std::string Stream::repeat(Call& call) {
  const Counters seen = counters_.values();
  std::optional<std::string> obstacle;
  while (!obstacle) {
    replace();
    counters_.note_new_stream(
        LOCKSTEP_BUG(client_repeat_counts_twice) ? seen : record_->start().counters.values());
    obstacle = call.wait() ? send_record(call, std::nullopt)
                           : "No node could repeat it within " + to_string(call.timeout());
  }
  if (obstacle->empty()) {
    unsent_pragmas_.clear();
  } else {
    end_on_server(false);
    replace();
    counters_.note_new_stream(seen);
  }
  return *obstacle;
}

bool Stream::can_claim() const {
  return is_open_ && owner_ && record_ && !record_->ticket().empty() && cluster_.size() > 1;
}

// If the claim fails, the old stream is the current one again, because it may still be there.
bool Stream::claim(Call& call) {
  const auto link = [this] {
    return std::tie(baton_, owner_, cluster_id_, unsent_pragmas_, counters_, has_c_api_, is_open_);
  };
  const auto old = std::apply([](const auto&... each) { return std::tuple(each...); }, link());
  baton_ = record_->start().baton;
  counters_ = record_->start().counters;
  is_open_ = false;
  if (send_record(call, owner_) == "") return true;
  end_on_server(false);
  link() = old;
  return false;
}

// Two streams have the transaction, and the commit of the old one is in doubt.
Reply Stream::commit_again(const Sent& sent, Call& call) {
  Pipeline request(baton_, sent);
  request.may_commit_empty = LOCKSTEP_BUG(second_commit_stores_no_key);
  Reply reply = call.commit_again(request);
  if (!call.has_first_commit()) return reply;
  // Using the key up needs the writer, which a failed COMMIT can still hold.
  const auto old = std::tuple(baton_, owner_, cluster_id_, unsent_pragmas_, counters_);
  if (reply.baton) note_stream(sent, reply, call);
  end_on_server(false);
  std::tie(baton_, owner_, cluster_id_, unsent_pragmas_, counters_) = old;
  is_open_ = true;
  return call.settle_both(request, reply);
}

// Returns what repeat() does, or nothing if another attempt may succeed. It sends one request at a
// time, so that nothing runs after a result has differed. With `lost_owner`, it makes a claim.
std::optional<std::string> Stream::send_record(Call& call, std::optional<std::size_t> lost_owner) {
  // A claim takes the writer at once, because its reads would otherwise wait for a leader.
  const Statement begin_immediate("BEGIN IMMEDIATE");
  const Record::Start& start = record_->start();
  // The ticket and the stamps of a successful repeat replace the old ones.
  Record repeated(start);
  call.node.reset();
  for (const Record::Entry& entry : record_->entries()) {
    const bool is_first = repeated.entries().empty();
    Sent sent;
    if (is_first && !LOCKSTEP_BUG(client_repeat_omits_pragmas))
      for (const Statement& each : lost_owner ? start.unsent_pragmas : start.pragmas)
        sent.push_back(&each);
    const std::size_t skipped = sent.size();
    for (const Statement& each : entry.statements) {
      if (const std::string name = counters_.lost_in(each); !name.empty())
        return "The client cannot repeat it, because it calls " + name + "()";
      sent.push_back(&each);
    }
    if (lost_owner && is_first && sent[skipped]->kind == Statement::Kind::begin_deferred)
      sent[skipped] = &begin_immediate;
    Pipeline request(baton_, sent);
    if (lost_owner && is_first) request.add_claim(record_->ticket());
    const Reply reply = !lost_owner ? call.send(request)
                        : is_first  ? call.open_claim(request, *lost_owner)
                                    : call.continue_claim(request);
    if (reply.baton) note_stream(sent, reply, call);
    if (reply.code == Code::cluster_replaced)
      return "The client cannot repeat it, because " + reply.message;
    if (reply.is_stream_lost) return std::nullopt;
    if (is_first ? reply.is_transient() : reply.is_unsettled()) {
      end_on_server(false);
      return std::nullopt;
    }
    if (!repeated.add(sent, reply, skipped, counters_.values().last_insert_rowid) ||
        (repeated.entries().back().digest != entry.digest &&
         !LOCKSTEP_BUG(client_repeat_not_compared)))
      return "When the client repeated it, its results differed" +
             (reply.is_ok() ? "" : ": " + reply.message);
    counters_.note(sent, reply, true);
  }
  repeated.note_activity(cluster_.platform().now());
  record_ = std::move(repeated);
  return "";
}

}  // namespace lockstep::client
