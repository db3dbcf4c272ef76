#include "shell/session/keyed_request.h"

#include <cstdint>
#include <utility>

#include "base/hash.h"
#include "base/outcome_texts.h"
#include "client/answer_outcome.h"
#include "client/platform.h"
#include "client/stream/backoff.h"
#include "client/stream/cluster.h"
#include "client/stream/pipeline.h"
#include "client/stream/reply_reader.h"
#include "shell/session/cluster_sender.h"
#include "shell/session/session.h"

namespace lockstep::shell {
namespace {

constexpr Duration kKeySupportAgeMax = seconds(60);
// Using a key up needs the writer, which a cancelled write does not await for longer than this.
constexpr Duration kCancelTime = seconds(10);
constexpr unsigned kKeyTaken = 422;
// One attempt without a node's response is usual in a failover.
constexpr int kCutOffAttemptsMax = 2;
// A response with a top-level error has no results, so a longer one is not parsed for it.
constexpr std::size_t kFailedResponseBytesMax = 64U << 10U;

// Only Lockstep responds to an empty Hrana pipeline in that protocol, even if it refuses the user.
Status ask_about_keys(Session& session) {
  const auto now = std::chrono::steady_clock::now();
  std::optional<KeySupport>& support = session.keys;
  if (support && now - support->asked < kKeySupportAgeMax) return {};
  if (session.streams == StreamSupport::none) {
    support = KeySupport{.has_keys = false, .index = {}, .asked = now};
    return {};
  }
  client::Request request =
      client::pipeline_request(client::Pipeline(std::nullopt, {}, true).body, "");
  request.headers.emplace_back("X-Lockstep-Options", "index");
  const auto answer = session.nodes.ask(request, session.patience(), client::Repeat::safely);
  if (!answer) return fail(Errc::refused, answer.error().text);
  client::ReplyReader reader(0);
  const std::string* const index = answer->header("x-lockstep-index");
  support = KeySupport{.has_keys = reader.put(answer->body) && reader.finish(),
                       .index = index != nullptr ? *index : "",
                       .asked = now};
  return {};
}

// Returns nullopt if the response has results.
std::optional<std::string> request_error_in(const client::Answer& answer) {
  if (answer.status != 200) return "";
  if (answer.body.size() > kFailedResponseBytesMax) return std::nullopt;
  const Result<Json> body = parse_json(answer.body);
  if (!body || body->text_of("error").empty()) return std::nullopt;
  return std::string(body->text_of("error"));
}

// A node names its version in each response of its API. Status 413 is left to the caller, because
// a node can send that before its API sees the request.
bool is_refusal_of_proxy(const client::Answer& answer) {
  return answer.status >= 400 && answer.status < 500 && answer.status != kUnauthorized &&
         answer.status != 413 && answer.header("x-rqlite-version") == nullptr;
}

bool is_cut_off(const Result<client::Answer>& attempt) {
  if (!attempt) return attempt.error().code == Errc::unknown;
  return attempt->status != 200 && attempt->header("x-rqlite-version") == nullptr &&
         client::outcome_of(*attempt).effect == Effect::unknown;
}

std::unexpected<Error> results_cut_off() {
  return std::unexpected(
      Error{.code = Errc::exists,
            .text = "the transaction has run, but a proxy cuts off every request for its results. "
                    "It has committed unless a statement failed, so check the data",
            .reason = kResultsCutOff});
}

class KeyedRequest {
 public:
  KeyedRequest(Session& session, const client::Request& request, client::Cluster* cluster,
               OnProxyLimit on_proxy_limit)
      : session_(session),
        request_(request),
        may_give_up_(on_proxy_limit == OnProxyLimit::give_up) {
    if (cluster == nullptr) return;
    sender_.emplace(*cluster, client::Waiting{.stop = session.stop});
    if (session.settings.has_timeout) sender_->waiting.silence = session.settings.timeout;
  }

  Result<client::Answer> run() {
    client::Backoff backoff(session_.retry_time());
    while (true) {
      if (key_.empty() && sender_) key_ = sender_->make_key().value_or("");
      if (key_.empty()) {
        sender_.reset();
        TRY(ask_about_keys(session_));
        if (!session_.keys->has_keys) return ask_once(request_, "");
        key_ = new_key(session_.keys->index);
      }
      Result<client::Answer> last = ask_once(request_, key_);
      const Next next = last ? judge(*last) : judge(last.error());
      if (next == Next::done && may_give_up_ && is_refusal_of_proxy(*last))
        return fail(kStoppedByProxy, session_.refusal(*last));
      if (next == Next::done) return last;
      if (next == Next::without_key) return ask_once(request_, "");
      if (may_give_up_ && doubt_ && is_cut_off(last) && ++cut_offs_ == kCutOffAttemptsMax) {
        TRY(give_key_up());
        backoff = client::Backoff(session_.retry_time());
      }
      if (is_cancelled()) return cancel();
      if (next == Next::again && backoff.wait(session_.stop)) continue;
      // The next request of a script then fails at once if no node can be reached.
      session_.keys.reset();
      if (is_key_stored_ && cut_offs_ > kCutOffAttemptsMax) return results_cut_off();
      if (doubt_) return std::unexpected(*std::move(doubt_));
      if (key_.empty())
        return fail(Errc::refused,
                    "the cluster drops idempotency keys too fast; nothing was changed");
      return last;
    }
  }

 private:
  enum class Next : std::uint8_t { done, again, without_key, give_up };

  [[nodiscard]] bool is_cancelled() const {
    return doubt_ && sender_ && (sender_->has_timed_out() || session_.is_interrupted());
  }

  static std::string new_key(const std::string& index) {
    const auto bits = client::system_platform().random_bits();
    const std::string key = hex_of(bits[0]) + hex_of(bits[1]);
    return index.empty() ? key : "lockstep-after." + index + '.' + key;
  }

  Result<client::Answer> ask_once(client::Request request, const std::string& key) {
    if (!key.empty()) request.headers.emplace_back("Idempotency-Key", key);
    std::string body;
    const client::Receiver keep = [&body](const client::Answer&, std::string_view piece) -> Status {
      body += piece;
      return {};
    };
    auto answer = sender_ ? sender_->send(request, keep)
                          : session_.nodes.ask(request, session_.statement_patience(),
                                               client::Repeat::never, keep);
    if (answer && answer->status == 200) answer->body = std::move(body);
    if (answer) return answer;
    if (!sender_)
      return std::unexpected(session_.without_response(std::move(answer).error(), true));
    if (answer.error().code == Errc::unknown) {
      lost_ = answer.error().text;
      answer.error().text += "; it may or may not take effect";
    }
    return answer;
  }

  // Once another request has used the key up, no attempt can commit.
  Result<client::Answer> use_key_up() {
    client::Request other{request_.method, request_.target, request_.headers,
                          R"(["SELECT 'this request only uses up its key'"])"};
    return ask_once(std::move(other), key_);
  }

  static bool is_success(const Result<client::Answer>& answer) {
    return answer && !request_error_in(*answer) && first_error_in(answer->body);
  }

  // Fails with kStoppedByProxy once no attempt can commit. It succeeds if one has run, whose
  // response the next attempt gets, or if the write is cancelled. A proxy may have left an attempt
  // running, and then cuts these requests off too while they wait for the writer.
  Status give_key_up() {
    for (client::Backoff backoff(session_.retry_time()); !is_cancelled();) {
      const Result<client::Answer> used = use_key_up();
      if (is_success(used)) return fail(kStoppedByProxy, "no node has responded to the request");
      is_key_stored_ = used && used->status == kKeyTaken;
      if (is_key_stored_) break;
      if (!backoff.wait(session_.stop) && !is_cancelled()) return std::unexpected(*doubt_);
    }
    return {};
  }

  Result<client::Answer> cancel() {
    const std::string text =
        sender_->has_timed_out()
            ? lost_ + "; it was cancelled and had no effect. Raise -t, or leave it out"
            : "interrupted";
    sender_->waiting = {.silence = sender_->waiting.silence.value_or(kCancelTime)};
    const Result<client::Answer> used = use_key_up();
    if (is_success(used)) return fail(Errc::cancelled, text);
    if (used && used->status == kKeyTaken) {
      // An attempt has run, and its response is stored.
      Result<client::Answer> stored = ask_once(request_, key_);
      if (stored && !request_error_in(*stored)) return stored;
    }
    return std::unexpected(*std::move(doubt_));
  }

  Next judge(const Error& error) {
    if (error.code == Errc::unknown) return doubt(error);
    return error.code == Errc::refused ? Next::again : Next::give_up;
  }

  Next judge(const client::Answer& answer) {
    const std::optional<std::string> error = request_error_in(answer);
    if (!error)
      return doubt_ && !first_error_in(answer.body) ? confirm_failure(answer) : Next::done;
    const WriteOutcome outcome = client::outcome_of(answer, *error);
    if (outcome.effect == Effect::executed) {
      // A follower that has lost the leader's reply finds only short results in the log. The key
      // stores longer ones, so the request is sent once more.
      if (outcome.reason == Reason::left_open || std::exchange(is_executed_, true))
        return Next::done;
      doubt_ = session_.failure_of(answer, *error);
      return Next::again;
    }
    if (outcome.reason == Reason::key_expired) {
      if (doubt_) return Next::give_up;
      // The key's index was only too old.
      key_.clear();
      session_.keys.reset();
      return Next::again;
    }
    if (outcome.effect == Effect::unknown) return doubt(session_.failure_of(answer, *error));
    if (answer.status == 503 && outcome.reason != Reason::limit) return Next::again;
    if (doubt_) return confirm_failure(answer);
    return lacks_room_for_key(*error) ? Next::without_key : Next::done;
  }

  Next doubt(Error error) {
    doubt_ = std::move(error);
    if (!sender_ && !session_.is_interrupted())
      session_.nodes.move_on("the outcome of a write is not known yet");
    return Next::again;
  }

  // The cluster does not store every failure with its key, so an earlier attempt could still
  // commit.
  Next confirm_failure(const client::Answer& failure) {
    // An operator or a limit can stop a request before its key is looked up.
    const Reason reason =
        client::outcome_of(failure, request_error_in(failure).value_or("")).reason;
    if (is_key_stored_)
      return failure.status == 200 && reason == Reason::none ? Next::done : Next::again;
    const Result<client::Answer> used = use_key_up();
    if (is_success(used)) return Next::done;
    // The next attempt gets the response that is stored with the key.
    is_key_stored_ = used && used->status == kKeyTaken;
    return Next::again;
  }

  Session& session_;
  const client::Request& request_;
  const bool may_give_up_;
  int cut_offs_ = 0;
  std::optional<ClusterSender> sender_;
  std::string lost_;  // Why the last response of `sender_` did not arrive.
  std::string key_;
  std::optional<Error> doubt_;  // An attempt may have taken effect, or may still do so.
  bool is_key_stored_ = false;
  bool is_executed_ = false;  // A response without results has said that the request has run.
};

}  // namespace

Result<client::Answer> send_keyed(Session& session, const client::Request& request,
                                  client::Cluster* cluster, OnProxyLimit on_proxy_limit) {
  return KeyedRequest(session, request, cluster, on_proxy_limit).run();
}

}  // namespace lockstep::shell
