#include "client/stream/endpoint.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/base64.h"
#include "client/waiter.h"

namespace lockstep::client {
namespace {

constexpr std::size_t kIdleSocketsMax = 32;  // Further ones are closed.
// One denial may come from a node that has just started, or that has missed some messages.
constexpr int kDenialsBeforeLeaving = 2;
// After this, a commit whose caller wants to stop counts as lost, and is settled by its key.
constexpr Duration kShieldedWait = seconds(5);
// A response is late after this and two round trips. A claim that is sent then still reaches
// another node before that has elected a leader.
constexpr Duration kLateAfter = milliseconds(200);
constexpr std::string_view kClientOptions =
    "identity, writer, bytes, loss, parts, index, resume, c-api, claims";

// Makes `patience` set the flag when it gives up on a silent node.
void note_silence(Patience& patience, bool& is_silence) {
  patience.waits_longer = [&is_silence, waits = std::move(patience.waits_longer)] {
    is_silence = !waits || !waits();
    return !is_silence;
  };
}

std::unexpected<NetworkError> noted(Waiter* waiter, NetworkError error) {
  if (waiter != nullptr) waiter->note_network_error(error.cause.text);
  return std::unexpected(std::move(error));
}

// A node sends none of its headers with status 401, or if it refuses a request unread.
void note_answer(Waiter* waiter, const Answer& answer, const HostPort& address) {
  if (waiter == nullptr) return;
  const auto is_ours = [](const auto& header) { return header.first.starts_with("x-lockstep-"); };
  if (answer.status == 401 || answer.status == 413 || std::ranges::any_of(answer.headers, is_ours))
    return waiter->note_response();
  waiter->note_network_error(to_string(address) + " responded with status " +
                             std::to_string(answer.status) + ", and not as a Lockstep node");
}

void note_probe(Waiter* waiter, const HostPort& address) {
  if (waiter != nullptr) waiter->note_probe(address);
}

void note_statements(Waiter* waiter) {
  if (waiter != nullptr) waiter->note_statements();
}

}  // namespace

std::string header_of(const Answer& answer, std::string_view name) {
  for (const auto& [key, value] : answer.headers)
    if (key == name) return value;
  return {};
}

Endpoint::Endpoint(Platform& platform, const ClusterOptions& options, HostPort address)
    : platform_(platform),
      options_(options),
      address_(std::move(address)),
      owner_(platform.process_id()) {}

std::string Endpoint::url() const {
  return (options_.tls ? "https://" : "http://") + to_string(address_);
}

void Endpoint::close_idle(const std::string& token) {
  const SharedLock lock(platform_);
  std::erase_if(idle_, [&](const Channel& each) { return token.empty() || each.token == token; });
}

std::optional<Endpoint::Channel> Endpoint::take_idle() {
  while (true) {
    SharedLock lock(platform_);
    // Closing a child's descriptors sends nothing, so the parent's sockets stay usable.
    const std::int64_t self = platform_.process_id();
    if (std::exchange(owner_, self) != self) idle_.clear();
    if (idle_.empty()) return std::nullopt;
    Channel channel = std::move(idle_.back());
    idle_.pop_back();
    lock.unlock();
    if (channel.connection->usable()) return channel;
  }
}

void Endpoint::keep(Channel channel) {
  if (!channel.connection->was_left_usable()) return;
  const SharedLock lock(platform_);
  if (idle_.size() < kIdleSocketsMax) idle_.push_back(std::move(channel));
}

Endpoint::Opened Endpoint::connect() {
  bool is_silence = false;
  Patience patience{options_.node_timeout};
  note_silence(patience, is_silence);
  note_probe(platform_.waiter(), address_);
  auto opened = platform_.connect(address_, patience, options_.tls);
  if (!opened) return noted(platform_.waiter(), {opened.error(), false, is_silence});
  return Channel{*std::move(opened), ""};
}

// A health check must name the node that it is about, which the first response tells.
Endpoint::Opened Endpoint::connect_and_identify(const Waiting& waiting) {
  TRY_ASSIGN(Channel channel, connect());
  if (waiting.silence) return channel;
  auto health = exchange(channel, {.target = "/health"}, {options_.node_timeout}, {});
  if (!health) {
    health.error().was_sent = false;
    return std::unexpected(health.error());
  }
  if (!channel.connection->usable()) return connect();
  return channel;
}

Endpoint::Exchanged Endpoint::exchange(Channel& channel, Request request, Patience patience,
                                       const Receiver& receiver) {
  request.target.insert(0, options_.prefix);
  const auto own = std::ranges::find(request.headers, kOptionsHeader, [](const auto& header) {
    return std::string_view(header.first);
  });
  std::string& options = own != request.headers.end()
                             ? own->second.append(", ")
                             : request.headers.emplace_back(kOptionsHeader, "").second;
  options += kClientOptions;
  if (options_.own_commit) options += ", own-commit";
  if (!options_.credentials.empty())
    append_base64(request.headers.emplace_back("Authorization", "Basic ").second,
                  options_.credentials);
  bool is_silence = false;
  note_silence(patience, is_silence);
  const TimePoint start = platform_.now();
  auto answer = channel.connection->exchange(request, patience, receiver);
  if (answer) {
    const Duration taken = platform_.now() - start;
    // Real time must not decide a run of `lockstep-sim`. Without a round trip, no response is late.
    if (header_of(*answer, "x-lockstep-clock") != "virtual")
      channel.round_trip = std::min(taken, channel.round_trip.value_or(taken));
    note_answer(platform_.waiter(), *answer, address_);
    channel.token = header_of(*answer, "x-lockstep-node");
    return *std::move(answer);
  }
  if (is_silence) close_idle(channel.token);
  if (answer.error().code == Errc::no_space)
    return std::unexpected(NetworkError{answer.error(), true, is_silence});
  answer.error().text.insert(0, "no response from " + to_string(address_) + ": ");
  return noted(platform_.waiter(), {answer.error(), true, is_silence});
}

Endpoint::Exchanged Endpoint::ask_briefly(Request request, const Receiver& receiver) {
  std::optional<Channel> channel = take_idle();
  if (!channel) {
    TRY_ASSIGN(channel, connect());
  }
  note_probe(platform_.waiter(), address_);
  auto answer = exchange(*channel, std::move(request), {options_.node_timeout}, receiver);
  keep(*std::move(channel));
  return answer;
}

Endpoint::Exchanged Endpoint::ask(Request request, const Waiting& waiting, bool is_shielded,
                                  const Receiver& receiver, std::function<bool()> when_late) {
  std::optional<Channel> channel = take_idle();
  if (!channel) {
    TRY_ASSIGN(channel, connect_and_identify(waiting));
  }
  if (!is_shielded && platform_.is_stopped(waiting.stop))
    return std::unexpected(NetworkError{{Errc::cancelled, "interrupted"}});
  int denials = 0;
  // The response to a cancelled statement is needed if that had just finished: only its baton can
  // roll back a transaction that the request has begun.
  Patience patience{
      .silence = waiting.silence.value_or(options_.node_timeout),
      .stop = waiting.stop,
      .waits_longer = [&] { return !waiting.silence && is_alive(channel->token, denials); },
      .after_stop = is_shielded ? kShieldedWait : options_.node_timeout / 3,
      .closes_at_stop = !is_shielded};
  const Duration late = kLateAfter + 2 * channel->round_trip.value_or(options_.node_timeout);
  const bool watches = when_late && !waiting.silence && late < options_.node_timeout;
  // The wait is then cut into equal parts, of which the first ends when the response is late.
  const std::int64_t parts = watches ? options_.node_timeout / late : 1;
  std::int64_t parts_passed = 0;
  if (watches) {
    patience.silence = options_.node_timeout / parts;
    patience.waits_longer = [&] {
      if (++parts_passed == 1 && when_late()) return false;
      note_statements(platform_.waiter());
      return parts_passed % parts != 0 || is_alive(channel->token, denials);
    };
  }
  note_statements(platform_.waiter());
  auto answer = exchange(*channel, std::move(request), std::move(patience), receiver);
  if (!answer && watches && answer.error().is_silence)
    answer.error().cause.text = "no response from " + to_string(address_) + ": timed out after " +
                                std::to_string(options_.node_timeout / milliseconds(1)) + " ms";
  keep(*std::move(channel));
  return answer;
}

// Tells a node that runs a long statement from one that is frozen or out of reach.
bool Endpoint::is_alive(const std::string& token, int& denials) {
  Request request{.target = "/health"};
  if (!token.empty()) request.headers.emplace_back("X-Lockstep-Node", token);
  const Exchanged health = ask_briefly(std::move(request));
  note_statements(platform_.waiter());
  // A stopping node refuses connections while it finishes its requests.
  if (!health) return health.error().cause.text.ends_with(std::strerror(ECONNREFUSED));
  denials = header_of(*health, "x-lockstep-node-reachable") == "false" ? denials + 1 : 0;
  return denials < kDenialsBeforeLeaving;
}

}  // namespace lockstep::client
