#include "client/stream/call.h"

#include <array>
#include <utility>

#include "base/bugs.h"
#include "base/outcome_texts.h"
#include "client/stream/reply_reader.h"
#include "client/waiter.h"

namespace lockstep::client {
namespace {

// The server may have dropped the request's key, and so has run nothing.
constexpr std::string_view kKeyExpired = "key-expired";
// Using a key up needs the writer, which a cancelled call does not await for longer than this.
constexpr Duration kSettleTime = seconds(10);
constexpr int kSqliteTooBig = 18;

// A proxy's error page does not tell whether the node got the request.
Reply foreign_reply(const Endpoint& endpoint, const Answer& answer) {
  if (answer.status == 413) {
    Reply reply(Code::not_lockstep,
                "the request is too large for the proxy at " + endpoint.url() +
                    ", which responded with status 413. Raise its limit, such as "
                    "client_max_body_size in nginx, or send less at once");
    reply.extended_code = kSqliteTooBig;
    return reply;
  }
  const bool is_refusal = answer.status >= 300 && answer.status < 500 && answer.status != 408;
  return {is_refusal ? Code::not_lockstep : Code::outcome_unknown,
          endpoint.url() + " responded with status " + std::to_string(answer.status) + " and " +
              json_string(answer.body.substr(0, 200)) +
              ", which is not a response of Lockstep's protocol"};
}

// Only for a server that sends no header is the reason taken from the message.
std::string reason_of(const Reply& reply, const Answer& answer) {
  std::string reason = header_of(answer, "x-lockstep-reason");
  if (!reason.empty() || !reply.is_transient()) return reason;
  return std::string(name_of(reason_of_stream_text(reply.message)));
}

bool is_tls_refusal(const NetworkError& error) {
  const std::string& text = error.cause.text;
  return text.contains(" alert ") ||
         (text.starts_with("TLS handshake") &&
          (text.contains("its certificate") || text.contains("wrong version number")));
}

bool blames_node(const Reply& reply) {
  return (reply.is_unsettled() || reply.code == Code::transaction_aborted) &&
         reply.reason != kKeyExpired;
}

Reply noted(Platform& platform, Reply reply) {
  Waiter* const waiter = platform.waiter();
  if (waiter != nullptr && (reply.is_unsettled() || reply.is_stream_lost || blames_node(reply)))
    waiter->note_failed_attempt(reply.message);
  return reply;
}

}  // namespace

Call::Call(Cluster& cluster, const CallOptions& options, std::string known_cluster_id)
    : cluster_id(std::move(known_cluster_id)),
      cluster_(cluster),
      options_(options),
      backoff_(options.timeout, cluster.platform()) {}

bool Call::is_cancelled() const {
  const int stop = options_.waiting.stop;
  return !timed_out_.empty() || (!is_shielded_ && cluster_.platform().is_stopped(stop));
}

std::string Call::why_cancelled() const {
  return timed_out_.empty() ? "interrupted" : timed_out_;
}

bool Call::wait() {
  // A shielded call gives up on a response only once because of a stop.
  if (is_shielded_ && cluster_.platform().is_stopped(options_.waiting.stop))
    options_.waiting.stop = -1;
  return !is_cancelled() && backoff_.wait(is_shielded_ ? -1 : options_.waiting.stop);
}

Reply Call::attempt_briefly(const Pipeline& request) {
  return attempt(request, "", Mode::brief);
}

Reply Call::attempt(const Pipeline& request, const std::string& key, Mode mode) {
  met_other_cluster = false;
  const Result<std::size_t> chosen = cluster_.choose(node);
  if (!chosen)
    return noted(cluster_.platform(),
                 {chosen.error().code == Errc::diverged ? Code::wrong_cluster : Code::unavailable,
                  chosen.error().text});
  node = *chosen;
  const std::string current = cluster_.id();
  if (cluster_id.empty()) cluster_id = current;
  if (cluster_id != current)
    return {Code::cluster_replaced,
            "cluster " + cluster_id + " was replaced by cluster " + current};
  Reply reply = post(request, key, mode);
  if (blames_node(reply) && !reply.has_run) {
    const std::string strangers = cluster_.describe_strangers();
    met_other_cluster = !strangers.empty();
    reply.message += strangers;
    node.reset();
  }
  return noted(cluster_.platform(), std::move(reply));
}

Reply Call::post(const Pipeline& request, const std::string& key, Mode mode) {
  Request http = pipeline_request(request.body, cluster_id);
  if (!key.empty()) http.headers.emplace_back("Idempotency-Key", key);
  std::string words = request.may_commit_empty ? "empty-commit" : "";
  if (options_.wants_fixed_time) words += words.empty() ? "fixed-time" : ", fixed-time";
  if (!words.empty()) http.headers.emplace_back(kOptionsHeader, std::move(words));
  ReplyReader reader(request.statement_count);
  std::uint64_t bytes = 0;
  const std::uint64_t bytes_max = mode == Mode::read ? options_.read_bytes_max : 0;
  const Receiver receiver = [&](const Answer&, std::string_view piece) -> Status {
    if (bytes_max != 0 && (bytes += piece.size()) > bytes_max)
      return fail(Errc::no_space, "the result exceeds " + std::to_string(bytes_max) + " bytes");
    return reader.put(piece);
  };
  Endpoint& endpoint = cluster_.endpoint(*node);
  std::function<bool()> when_late;
  if (claim && !has_tried_early_claim_) when_late = [this] { return claim_early(); };
  const auto answer = mode == Mode::brief
                          ? endpoint.ask_briefly(std::move(http), receiver)
                          : endpoint.ask(std::move(http), options_.waiting, is_shielded_, receiver,
                                         std::move(when_late));
  if (!answer) return reply_of(answer.error(), mode);
  cluster_.note(*node, *answer);
  if (cluster_id.empty()) cluster_id = header_of(*answer, "x-lockstep-cluster-id");
  // The receiver gets only a body with status 200.
  const Status put = answer->status == 200 ? Status{} : reader.put(answer->body);
  Result<Reply> parsed = put ? reader.finish() : std::unexpected(put.error());
  if (!parsed && parsed.error().code == Errc::no_space)
    return reply_of({parsed.error(), true}, mode);
  Reply reply = parsed ? *std::move(parsed) : foreign_reply(endpoint, *answer);
  reply.has_new_stream = header_of(*answer, "x-lockstep-stream") == "lost";
  if (!reply.is_ok()) {
    reply.reason = reason_of(reply, *answer);
    reply.is_stream_lost |= reply.has_new_stream;
  }
  reply.is_replayed = reply.has_run && header_of(*answer, "x-lockstep-replayed") == "true";
  if (reply.code == Code::wrong_cluster) reply.code = Code::unavailable;
  if (blames_node(reply) && !is_cancelled())
    cluster_.report_failure(*node, false, header_of(*answer, "x-lockstep-node"));
  return reply;
}

Reply Call::reply_of(const NetworkError& error, Mode mode) {
  const std::string& text = error.cause.text;
  // The socket is closed, and with it the stream. Only a key can tell what a write has done.
  if (error.cause.code == Errc::no_space)
    return {mode == Mode::commit ? Code::outcome_unknown : Code::response_too_large, text};
  if (error.is_silence || !is_cancelled()) cluster_.report_failure(*node, error.is_silence, "");
  met_silence |= error.is_silence;
  if (error.is_silence && error.was_sent && options_.waiting.silence && mode != Mode::brief) {
    // A read may still try each of the other nodes.
    const bool is_new = silent_nodes_.insert(*node).second;
    if (mode != Mode::read || !is_new || silent_nodes_.size() == cluster_.size()) timed_out_ = text;
  }
  if (is_tls_refusal(error)) {
    tls_refusals_.insert(*node);
    if (tls_refusals_.size() == cluster_.size()) return {Code::tls_refused, text};
  }
  Reply reply(error.was_sent ? Code::outcome_unknown : Code::unavailable, text);
  reply.is_unanswered = true;
  return reply;
}

Reply Call::send(const Pipeline& request) {
  while (true) {
    Reply reply = attempt(request, "", Mode::without_key);
    if (try_claim(reply)) return {Code::claimed, ""};
    if (reply.has_run || !reply.is_unsettled() || !wait()) return reply;
  }
}

Reply Call::read(const Pipeline& request) {
  // Most reads store no key, so a newer index is fetched only if the old one has been refused.
  bool has_old_index = cluster_.has_stale_index(cluster_id);
  std::string key = cluster_.make_key(cluster_id);
  bool may_have_run = false;
  while (true) {
    Reply reply = attempt(request, key, Mode::read);
    if (reply.reason == kKeyExpired && !may_have_run && std::exchange(has_old_index, false)) {
      if (std::optional<Reply> failure = refresh_index()) return *std::move(failure);
      key = cluster_.make_key(cluster_id);
      continue;
    }
    if (reply.reason == kKeyExpired) {
      is_in_doubt = may_have_run;
      return {may_have_run ? reply.code : Code::stream_expired, reply.message};
    }
    may_have_run |= reply.code == Code::outcome_unknown;
    const bool is_replaced = reply.code == Code::cluster_replaced;
    if (!is_replaced &&
        (!reply.is_transient() || reply.code == Code::stream_expired || reply.is_final()))
      return reply;
    if (!may_have_run && (reply.has_run || !reply.is_unsettled())) return reply;
    if (is_replaced || !wait()) {
      is_in_doubt = may_have_run;
      if (may_have_run) return {Code::outcome_unknown, reply.message};
      return reply;
    }
    node.reset();
  }
}

// Returns the error if no node has responded in time.
std::optional<Reply> Call::refresh_index() {
  while (cluster_.has_stale_index(cluster_id)) {
    const Reply reply = attempt_briefly(Pipeline(std::nullopt, {}, true));
    if (!reply.is_unsettled()) break;
    if (cluster_.has_stale_index(cluster_id) && !wait())
      return Reply(Code::unavailable, reply.message);
  }
  return std::nullopt;
}

Reply Call::commit(const Pipeline& request, bool in_transaction) {
  is_shielded_ = in_transaction;
  if (!in_transaction)
    if (std::optional<Reply> failure = refresh_index()) return *std::move(failure);
  const std::string key = cluster_.make_key(cluster_id);
  bool may_have_run = false;
  std::optional<Reply> fenced;  // The error after which use_up() had no certain outcome.
  while (true) {
    Reply reply = attempt(
        request, LOCKSTEP_BUG(client_retry_has_new_key) ? cluster_.make_key(cluster_id) : key);
    // Only use_up() sends another request with this key, so that has committed.
    if (fenced && reply.code == Code::idempotency_key_reused) return *std::move(fenced);
    // A new cluster may have lost the commit together with its key.
    if (may_have_run && (reply.reason == kKeyExpired || reply.code == Code::cluster_replaced) &&
        !LOCKSTEP_BUG(client_expired_key_ends_doubt))
      return unknown(reply);
    // The caller then tries a newer key.
    if (reply.reason == kKeyExpired) return {Code::stream_expired, reply.message};
    bool is_fenced = false;
    if (reply.code == Code::outcome_unknown) {
      may_have_run = true;
    } else if (reply.is_ok() || reply.code == Code::stream_expired ||
               reply.code == Code::already_committed || reply.is_final()) {
      return reply;
    } else if (reply.has_run || !reply.is_unsettled()) {
      // Only one attempt can run on the stream of a transaction.
      if (!may_have_run || (in_transaction && reply.has_run && !reply.is_transient())) return reply;
      if (LOCKSTEP_BUG(client_trusts_last_error)) return reply;
      // The server does not store every error with the key, so an earlier attempt may still commit.
      const Reply used = use_up(key);
      if (used.is_ok()) return reply;
      if (used.reason == kKeyExpired ||
          (!used.is_transient() && used.code != Code::idempotency_key_reused))
        return unknown(reply, used);
      is_fenced = true;
    }
    if (try_claim(reply)) {
      if (may_have_run) first_key_ = key;
      return {Code::claimed, ""};
    }
    if (!wait() || (may_have_run && LOCKSTEP_BUG(client_gives_up_early))) {
      if (!may_have_run || (is_cancelled() && LOCKSTEP_BUG(client_cancels_without_fence)))
        return reply;
      return is_cancelled() ? settle(request, key, reply) : unknown(reply);
    }
    if (reply.has_run) node.reset();
    if (is_fenced) fenced = std::move(reply);
  }
}

// Commits an empty transaction with the key. If that succeeds, no other attempt ever commits.
Reply Call::use_up(const std::string& key) {
  const Statement begin("BEGIN IMMEDIATE");
  const Statement end("COMMIT");
  Reply reply = attempt(Pipeline(std::nullopt, std::array{&begin, &end}), key);
  // An earlier call has used the key up. Any other request would give IDEMPOTENCY_KEY_REUSED.
  if (reply.code == Code::already_committed) return {};
  return reply;
}

// Finds out whether a cancelled write has committed, and keeps it from committing later.
Reply Call::settle(const Pipeline& request, const std::string& key, const Reply& last) {
  const Duration limit = timed_out_.empty() ? kSettleTime : *options_.waiting.silence;
  Call settling(cluster_, {.waiting = {.silence = limit}, .timeout = limit}, cluster_id);
  Settled reply = settling.use_up_or_fetch(request, key, last);
  return reply ? *std::move(reply) : unknown(last, reply.error());
}

// Returns the stored response of the request, or STREAM_EXPIRED if the key was free.
Call::Settled Call::use_up_or_fetch(const Pipeline& request, const std::string& key,
                                    const Reply& last) {
  while (true) {
    Reply reply = use_up(key);
    if (reply.is_ok()) return Reply(Code::stream_expired, last.message);
    if (reply.code == Code::idempotency_key_reused) {
      reply = attempt(request, key);
      if (reply.is_final() || reply.code == Code::already_committed) return reply;
    }
    if (!reply.is_transient() || reply.reason == kKeyExpired || !wait())
      return std::unexpected(std::move(reply));
    node.reset();
  }
}

Reply Call::unknown(const Reply& last) {
  is_unknown = true;
  return {Code::outcome_unknown,
          "the outcome of the commit is unknown: it may or may not take effect, so check the data "
          "before you repeat it. The last attempt failed with: " +
              last.message};
}

Reply Call::unknown(const Reply& last, const Reply& obstacle) {
  Reply reply = unknown(last);
  reply.message += ". The request that should settle the outcome failed with: " + obstacle.message;
  return reply;
}

}  // namespace lockstep::client
