#include "host/undo/cluster_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <chrono>
#include <optional>
#include <random>
#include <thread>
#include <utility>

#include "api/text/user_text.h"
#include "client/answer_outcome.h"

namespace lockstep::host {
namespace {

constexpr Duration kRetryPause = milliseconds(250);
constexpr Duration kReadSilence = seconds(15);
constexpr std::size_t kLoadChunkBytes = 256U << 10U;
// A node is silent while it runs a load, and cancels the load if its client disconnects.
constexpr std::uint64_t kSlowestLoadBytesPerSecond = 256U << 10U;

// A response in JSON. Whatever is absent, or of another type, is empty.
class JsonResponse {
 public:
  explicit JsonResponse(std::string_view body) {
    boost::system::error_code ignored;
    value_ = boost::json::parse(body, ignored);
  }
  [[nodiscard]] std::string text(std::string_view pointer) const {
    const auto* const found = at(pointer).if_string();
    return found == nullptr ? "" : std::string(*found);
  }
  [[nodiscard]] bool is_true(std::string_view pointer) const { return at(pointer) == true; }
  [[nodiscard]] std::optional<LogIndex> raft_index() const {
    const auto* const found = at("/raft_index").if_int64();
    if (found == nullptr) return std::nullopt;
    return LogIndex{static_cast<std::uint64_t>(*found)};
  }

 private:
  [[nodiscard]] const boost::json::value& at(std::string_view pointer) const {
    boost::system::error_code ignored;
    const auto* const found = value_.find_pointer(pointer, ignored);
    return found == nullptr ? absent_ : *found;
  }

  boost::json::value value_;
  boost::json::value absent_;
};

// Errc::busy and Errc::unknown are worth another attempt, and Errc::refused is final.
Errc code_of_failure(const client::Answer& answer, bool is_load) {
  if (is_load && client::outcome_of(answer).effect != Effect::none) return Errc::unknown;
  return answer.status >= 502 && answer.status <= 504 ? Errc::busy : Errc::refused;
}

Result<client::Answer> accepted(Result<client::Answer> answer, std::string_view permission,
                                bool is_load = false) {
  if (!answer) {
    const Errc code = answer.error().code;
    return fail(code == Errc::refused ? Errc::busy : code, std::move(answer).error().text);
  }
  if (answer->status == 200) return answer;
  if (answer->status == 401 || answer->status == 403)
    return fail(
        Errc::refused,
        fmt::format("the node refused the credentials: give --user and the password of a user "
                    "with the permission \"{}\"",
                    permission));
  std::string text = answer->body.substr(0, 1000);
  while (text.ends_with('\n')) text.pop_back();
  return fail(code_of_failure(*answer, is_load),
              fmt::format("the node responded with HTTP {}: {}", answer->status, text));
}

// Calls `attempt` until it succeeds, fails for good, or has been failing for `wait`.
template <class Attempt>
auto with_retries(Duration wait, ProgressLine& progress, Attempt attempt) {
  std::optional<std::chrono::steady_clock::time_point> deadline;
  for (;;) {
    auto result = attempt();
    if (result || (result.error().code != Errc::busy && result.error().code != Errc::unknown))
      return result;
    const auto now = std::chrono::steady_clock::now();
    if (!deadline) deadline = now + wait;
    if (now >= *deadline) return result;
    progress.show("retrying, because " + api::escape_controls(result.error().text));
    std::this_thread::sleep_for(kRetryPause);
  }
}

std::string new_load_key() {
  std::random_device device;
  return fmt::format("lockstep-restore-{:08x}{:08x}{:08x}{:08x}", device(), device(), device(),
                     device());
}

}  // namespace

ClusterClient::ClusterClient(client::NodesOptions nodes, Duration wait, ProgressLine& progress)
    : nodes_(std::move(nodes)), wait_(wait), progress_(progress) {}

Result<std::string> ClusterClient::get(const std::string& target) {
  TRY_ASSIGN(
      client::Answer answer,
      accepted(nodes_.ask({.target = target}, {.silence = kReadSilence}, client::Repeat::safely),
               target.starts_with("/status") ? "status" : "query"));
  return std::move(answer.body);
}

Result<restore::ClusterFacts> ClusterClient::facts() {
  // A wrong address or certificate should be reported at once, so this is not repeated.
  TRY_ASSIGN(const std::string body, get("/status?key=store"));
  const JsonResponse store(body);
  restore::ClusterFacts facts{.id = store.text("/cluster_id"),
                              .foreign_keys = store.is_true("/settings/foreign_keys")};
  if (!facts.id.empty()) return facts;
  return fail(Errc::refused, to_string(nodes_.present()) +
                                 " reports no cluster ID: name a member of a Lockstep cluster");
}

Result<LogIndex> ClusterClient::barrier() {
  return with_retries(wait_, progress_, [this]() -> Result<LogIndex> {
    TRY_ASSIGN(const std::string body,
               get("/db/query?level=strong&raft_index&timeout=10s&q=SELECT+1"));
    if (const auto index = JsonResponse(body).raft_index()) return *index;
    return fail(Errc::busy, "a strong read failed: " + body.substr(0, 1000));
  });
}

Status ClusterClient::download_backup(env::File& out) {
  return with_retries(wait_, progress_, [&]() -> Status {
    TRY(out.truncate(0));
    std::uint64_t bytes = 0;
    const auto receive = [&](const client::Answer&, std::string_view piece) {
      progress_.show("downloading the present database (MiB)", bytes >> 20U);
      return out.write(std::exchange(bytes, bytes + piece.size()), piece);
    };
    TRY(accepted(nodes_.ask({.target = "/db/backup?fmt=delete"}, {.silence = wait_},
                            client::Repeat::safely, receive),
                 "backup"));
    return {};
  });
}

Result<LogIndex> ClusterClient::try_load(env::File& content, const std::string& key) {
  TRY_ASSIGN(const std::uint64_t bytes, content.size());
  client::Request request{
      .method = "POST",
      .target = "/db/load?raft_index",
      .headers = {{"Content-Type", "application/octet-stream"}, {"Idempotency-Key", key}}};
  std::string chunk;
  std::uint64_t sent = 0;
  request.upload = {.bytes = bytes, .next = [&]() -> Result<std::string_view> {
                      chunk.resize(std::min<std::uint64_t>(kLoadChunkBytes, bytes - sent));
                      TRY(env::read_exactly(content, sent, chunk));
                      sent += chunk.size();
                      if (sent < bytes)
                        progress_.show("uploading (MiB)", sent >> 20U, bytes >> 20U);
                      else
                        progress_.show("waiting for the cluster to commit the change");
                      return std::string_view(chunk);
                    }};
  const Duration silence =
      wait_ + seconds(static_cast<std::int64_t>(bytes / kSlowestLoadBytesPerSecond));
  TRY_ASSIGN(
      const client::Answer answer,
      accepted(nodes_.ask(request, {.silence = silence}, client::Repeat::never), "load", true));
  const JsonResponse response(answer.body);
  if (const std::string error = response.text("/results/0/error"); !error.empty())
    return fail(Errc::invalid, error);
  if (const std::string error = response.text("/error"); !error.empty())
    return fail(
        client::outcome_of(answer, error).effect == Effect::none ? Errc::refused : Errc::unknown,
        error);
  if (const auto index = response.raft_index()) return *index;
  return fail(Errc::unknown, "the response has no log index: " + answer.body.substr(0, 1000));
}

Result<LogIndex> ClusterClient::load(env::File& content) {
  const std::string key = new_load_key();
  bool may_be_loaded = false;
  bool is_retry = false;
  auto loaded = with_retries(wait_, progress_, [&]() -> Result<LogIndex> {
    // An upload does not move on to another node by itself, but this read does.
    if (std::exchange(is_retry, true))
      TRY(get("/db/query?level=linearizable&timeout=10s&q=SELECT+1"));
    auto attempt = try_load(content, key);
    may_be_loaded = may_be_loaded || (!attempt && attempt.error().code == Errc::unknown);
    return attempt;
  });
  // A statement's error is stored with the key, so it is the outcome of all attempts.
  if (loaded || loaded.error().code == Errc::invalid) return loaded;
  return fail(may_be_loaded ? Errc::unknown : Errc::refused, std::move(loaded).error().text);
}

}  // namespace lockstep::host
