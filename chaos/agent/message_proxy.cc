#include "chaos/agent/message_proxy.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <linux/netfilter_ipv4.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

constexpr std::uint32_t kMark = 0x10c5;  // of our own packets, which are not turned aside again
constexpr int kProxyLookMs = 50;
constexpr Duration kSlowPerByte = microseconds(10);
constexpr Duration kSlowWaitMax = seconds(1);
constexpr const char* kProxyTable = "ip lockstep_proxy";

}  // namespace

Result<MessageFault> message_fault_of(const std::string& name) {
  constexpr std::array<std::pair<const char*, MessageFault>, 7> kNames{
      {{"none", MessageFault::none},
       {"held", MessageFault::held},
       {"lost", MessageFault::lost},
       {"late", MessageFault::late},
       {"doubled", MessageFault::doubled},
       {"flipped", MessageFault::flipped},
       {"slow", MessageFault::slow}}};
  for (const auto& [text, fault] : kNames)
    if (name == text) return fault;
  return fail(Errc::invalid, "unknown message fault " + name);
}

MessageProxy::~MessageProxy() {
  ends_ = true;
  if (thread_.joinable()) {
    thread_.join();
    (void)run_tool({"nft", "-f", "-"}, fmt::format("table {0}\ndelete table {0}\n", kProxyTable));
  }
  if (listener_ >= 0) ::close(listener_);
}

Status MessageProxy::start() {
  listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const place = reinterpret_cast<sockaddr*>(&address);
  if (::bind(listener_, place, size) != 0 || ::listen(listener_, 64) != 0 ||
      ::getsockname(listener_, place, &size) != 0)
    return fail(Errc::io, std::string("cannot start the message proxy: ") + std::strerror(errno));
  TRY(run_tool({"nft", "-f", "-"},
               fmt::format("table {0}\ndelete table {0}\ntable {0} {{\nchain aside {{\n"
                           "type nat hook output priority -100;\n"
                           "meta mark != {1} tcp dport {2} redirect to :{3}\n}}\n}}\n",
                           kProxyTable, kMark, raft_port_, ntohs(address.sin_port))));
  thread_ = std::thread([this] { run(); });
  return {};
}

void MessageProxy::set(MessageFault fault, std::uint64_t one_in) {
  const std::lock_guard lock(mutex_);
  if (fault == MessageFault::none)
    one_in_.clear();
  else
    one_in_[fault] = std::max<std::uint64_t>(one_in, 1);
  hits_[fault] = 0;
}

std::uint64_t MessageProxy::hits(MessageFault fault) {
  const std::lock_guard lock(mutex_);
  return hits_[fault];
}

Status MessageProxy::pick(sim::MessagePick pick, MessageFault fault) {
  TRY(pick.check());
  const std::lock_guard lock(mutex_);
  pick_ = std::move(pick);
  picked_for_ = fault;
  picked_.reset();
  return {};
}

Result<std::string> MessageProxy::picked() {
  const std::lock_guard lock(mutex_);
  if (!picked_) return fail(Errc::not_found, "the selected message has not been sent");
  return *picked_;
}

bool MessageProxy::release() {
  const std::lock_guard lock(mutex_);
  pick_.reset();
  picked_.reset();
  bool any = false;
  for (const auto& link : links_)
    while (link->release()) any = true;
  return any;
}

void MessageProxy::run() {
  std::unique_lock lock(mutex_);
  std::vector<pollfd> waits;
  while (!ends_) {
    waits.assign(1, {listener_, POLLIN, 0});
    Deadline next = std::chrono::steady_clock::now() + milliseconds(kProxyLookMs);
    for (const auto& link : links_) {
      link->add_to(waits);
      next = std::min(next, link->next());
    }
    const auto left = std::chrono::ceil<milliseconds>(next - std::chrono::steady_clock::now());
    lock.unlock();
    (void)::poll(waits.data(), waits.size(), std::max(0, static_cast<int>(left.count())));
    lock.lock();
    if (waits.front().revents != 0) accept();
    std::erase_if(links_, [](const auto& link) { return !link->turn(); });
  }
  links_.clear();
}

void MessageProxy::accept() {
  const int near = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (near < 0) return;
  sockaddr_in far{};
  socklen_t size = sizeof far;
  if (::getsockopt(near, SOL_IP, SO_ORIGINAL_DST, &far, &size) != 0) {
    ::close(near);
    return;
  }
  links_.push_back(std::make_unique<ProxyLink>(
      near, far, kMark,
      [this](std::string_view frame, ProxyLink::Queue& queue) { treat(frame, queue); }));
}

MessageFault MessageProxy::fault_of(std::string_view frame) {
  if (auto picked = pick_ ? pick_->take(frame) : std::nullopt) {
    picked_ = std::move(picked);
    return picked_for_;
  }
  for (const auto& [fault, one_in] : one_in_) {
    if (!rng_.chance(1, one_in)) continue;
    ++hits_[fault];
    return fault;
  }
  return MessageFault::none;
}

void MessageProxy::treat(std::string_view frame, ProxyLink::Queue& queue) {
  const Deadline now = std::chrono::steady_clock::now();
  const auto header = host::link_header(frame);
  std::string bytes(header.data(), header.size());
  bytes += frame;
  Deadline due = now;
  switch (fault_of(frame)) {
    case MessageFault::held:
      due = ProxyLink::kHeld;
      break;
    case MessageFault::none:
      break;
    case MessageFault::lost:
      return;
    case MessageFault::late:
      due += microseconds(rng_.between(1, 60'000));
      break;
    case MessageFault::doubled:
      queue.emplace(now + microseconds(rng_.between(0, 60'000)), bytes);
      break;
    case MessageFault::flipped:
      bytes[rng_.below(bytes.size())] ^= static_cast<char>(1u << rng_.below(8));
      break;
    case MessageFault::slow:
      // What would wait longer is lost, as in a router whose buffer is full.
      if (free_at_ > now + kSlowWaitMax) return;
      free_at_ = std::max(free_at_, now) + static_cast<std::int64_t>(bytes.size()) * kSlowPerByte;
      due = free_at_;
      break;
  }
  queue.emplace(due, std::move(bytes));
}

}  // namespace lockstep::chaos
