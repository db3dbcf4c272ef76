#include "host/peer/tcp_peers.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "host/config/node_keys.h"
#include "host/log/quiet_log.h"
#include "host/net/handshakes.h"
#include "host/peer/link.h"
#include "host/peer/link_dial.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

// What one gathering write takes from the queue.
constexpr std::size_t kGatherFrames = 64;
constexpr std::size_t kGatherBytes = 1u << 20;
constexpr std::size_t kLongFrameBytes = 128u << 10;
constexpr std::uint64_t kStrangersQueueBytes = 32u << 10;
constexpr unsigned kStrangersLookupsMax = 16;
constexpr Duration kKeptFor = seconds(10);

struct OutFrame {
  std::array<char, kLinkHeaderBytes> header;
  std::string bytes;
  TimePoint queued;
  [[nodiscard]] std::size_t size() const { return header.size() + bytes.size(); }
};

void set_option(TcpSocket& socket, int level, int name, int value) {
  // A kernel that lacks one of them still carries the link, only less watchfully.
  (void)::setsockopt(socket.native_handle(), level, name, &value, sizeof value);
}

void watch_closely(TcpSocket& socket, Duration silence_max) {
  const auto ms = std::chrono::duration_cast<milliseconds>(silence_max).count();
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(ms));
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, 3);
}

}  // namespace

struct TcpPeers::Shared {
  Shared(Loop& the_loop, LogSink& the_log, PeersOptions the_options)
      : loop(the_loop),
        log(the_log, the_loop),
        options(std::move(the_options)),
        jitter(options.seed) {
    if (options.keys) handshakes.emplace(loop, options.addresses_max, options.connect_timeout);
  }

  [[nodiscard]] bool has_room_for(std::size_t bytes) const {
    const bool is_long = bytes > kLongFrameBytes;
    return queued_bytes + bytes <= options.queued_bytes_max / (is_long ? 2 : 1);
  }

  Loop& loop;
  QuietLog log;  // addresses are what strangers say they are
  const PeersOptions options;
  Rng jitter;
  MemberAt member_at;
  // Until stop(): handlers may keep all this until the loop is being destroyed.
  std::optional<NameLookups> strangers_lookups{std::in_place, loop, kStrangersLookupsMax};
  std::optional<Handshakes> handshakes;  // those of strangers with this node wait elsewhere
  std::uint64_t dropped = 0;
  std::uint64_t reconnects = 0;
  std::uint64_t queued_bytes = 0;  // of all links
};

// One address. States: idle (nothing to do), connecting, connected, ending (a write has failed, and
// what the other side has said is still to be read), waiting (between two attempts). Handlers of a
// stream that is not stream_ any more do nothing.
class TcpPeers::Link : public std::enable_shared_from_this<Link> {
 public:
  Link(std::shared_ptr<Shared> shared, std::string address)
      : shared_(std::move(shared)), address_(std::move(address)), timer_(shared_->loop.io()) {}

  void send(std::string frame) {
    const auto& limits = shared_->options;
    const std::size_t size = frame.size() + kLinkHeaderBytes;
    const std::uint64_t most = is_kept() ? limits.queue_bytes_max : kStrangersQueueBytes;
    const bool fits = queued_bytes_ + size <= most || queue_.empty();
    if (!fits || frame.size() > kFrameBytesMax || !shared_->has_room_for(size)) {
      ++shared_->dropped;
      return;
    }
    last_used_ = shared_->loop.now();
    queued_bytes_ += size;
    shared_->queued_bytes += size;
    const auto header = link_header(frame);
    queue_.push_back({.header = header, .bytes = std::move(frame), .queued = last_used_});
    if (state_ == State::idle) connect();
    if (state_ == State::connected) write();
  }

  // It is a member's, for a while.
  void keep() { kept_until_ = shared_->loop.now() + kKeptFor; }
  [[nodiscard]] bool is_kept() const { return shared_->loop.now() < kept_until_; }
  // Not connecting and nothing queued: forgetting it loses nothing.
  [[nodiscard]] bool forgettable() const {
    return queue_.empty() && writing_.empty() && state_ != State::connecting;
  }
  [[nodiscard]] TimePoint last_used() const { return last_used_; }
  [[nodiscard]] const std::string& error() const { return error_; }

  void close() {
    state_ = State::closed;
    timer_.cancel();
    dial_.reset();
    drop_stream();
    shared_->dropped += queue_.size();
    queue_.clear();
    discount(queued_bytes_);
  }

 private:
  enum class State { idle, connecting, connected, ending, waiting, closed };

  void connect() {
    state_ = State::connecting;
    LinkDial::Target target{.address = address_};
    if (!is_kept()) target.lookups = &*shared_->strangers_lookups;
    // Where it was last reached, then again by name: a resolver that hangs must not keep apart
    // nodes that know each other's place.
    if (failures_ % 2 == 0) target.place = known_place_;
    Handshakes* const handshakes = shared_->handshakes ? &*shared_->handshakes : nullptr;
    dial_ = std::make_unique<LinkDial>(
        shared_->loop, shared_->options.keys.get(), handshakes, std::move(target),
        shared_->options.connect_timeout,
        [this](LinkDial::Outcome outcome) { dialled(std::move(outcome)); });
  }

  void dialled(LinkDial::Outcome outcome) {
    dial_.reset();
    shared_->loop.begin_turn();
    if (!outcome.stream)
      return broken("cannot reach " + address_ + ": " + outcome.trouble, outcome.is_refused);
    stream_ = std::move(outcome.stream);
    if (known_place_) ++shared_->reconnects;
    known_place_ = outcome.place;
    state_ = State::connected;
    is_refused_ ? begin_trial() : believe();
    watch_closely(stream_->socket(), shared_->options.silence_max);
    preamble_pending_ = true;
    drop_stale();
    await_end();
    write();
  }

  // It may be refused again, and with it what was sent: in TLS 1.3 who connects does not learn
  // otherwise that its certificate was not good enough.
  void begin_trial() {
    timer_.expires_after(shared_->options.trial);
    timer_.async_wait([self = shared_from_this(), stream = stream_](error_code cancelled) {
      if (cancelled || stream != self->stream_) return;
      self->shared_->loop.begin_turn();
      self->believe();
    });
  }

  void believe() {
    if (failures_ > 0) shared_->log.write(LogLevel::info, "peers", "reconnected to " + address_);
    failures_ = 0;
    is_refused_ = false;
    error_.clear();
  }

  // The other side never writes but to refuse: whatever is read here is the end of the link.
  void await_end() {
    answer_ = 0;
    stream_->async_read_some(
        asio::buffer(&answer_, 1),
        [self = shared_from_this(), stream = stream_](error_code error, std::size_t) {
          if (stream != self->stream_) return;
          self->shared_->loop.begin_turn();
          self->ended(error);
        });
  }

  [[nodiscard]] std::string peer() const {
    const std::string id = shared_->member_at ? shared_->member_at(address_) : "";
    return id.empty() ? address_ : "node " + id + " at " + address_;
  }

  void ended(const error_code& error) {
    std::string why = write_error_ ? write_error_.message() : error.message();
    if (error == asio::error::eof) why = "the peer closed it";
    bool refused = !error;
    if (answer_ == no_common_tls().front()) {
      why = kOnlyTheyHaveTls;
    } else if (refused) {
      why = "the address is not a Lockstep Raft port (it may be an HTTP port)";
    } else if (!stream_->trouble().empty()) {
      refused = is_refusal(stream_->trouble());
      why =
          explain_handshake(shared_->options.keys->outgoing->now()->settings(), stream_->trouble());
    }
    broken("lost the connection to " + peer() + ": " + why, refused);
  }

  void write() {
    if (!writing_.empty() || state_ != State::connected) return;
    buffers_.clear();
    if (std::exchange(preamble_pending_, false)) buffers_.push_back(asio::buffer(preamble_));
    std::size_t bytes = 0;
    while (!queue_.empty() && writing_.size() < kGatherFrames && bytes < kGatherBytes) {
      bytes += queue_.front().size();
      writing_.push_back(std::move(queue_.front()));
      queue_.pop_front();
    }
    for (const OutFrame& each : writing_) {
      buffers_.push_back(asio::buffer(each.header));
      buffers_.push_back(asio::buffer(each.bytes));
    }
    if (buffers_.empty()) return;
    if (writing_.empty()) writing_.emplace_back();  // the preamble alone is a write under way too
    asio::async_write(
        *stream_, std::span<const asio::const_buffer>(buffers_),
        [self = shared_from_this(), stream = stream_, bytes](error_code error, std::size_t) {
          self->writing_.clear();
          self->discount(std::min<std::uint64_t>(bytes, self->queued_bytes_));
          if (error && stream == self->stream_) return self->fail_to_write(error);
          self->write();
        });
  }

  // Why, the other side may have said before; who reads will see the end, and that.
  void fail_to_write(const error_code& error) {
    if (state_ != State::connected) return;
    state_ = State::ending;
    write_error_ = error;
    error_code ignored;
    stream_->socket().shutdown(TcpSocket::shutdown_both, ignored);
  }

  // `refused`: the other side is there, and will not have the link. That is said even if it could
  // not be reached before, which is what had been said.
  void broken(const std::string& what, bool refused) {
    drop_stream();
    ++failures_;
    error_ = what;
    const bool is_news = failures_ == 1 || (refused && !is_refused_);
    is_refused_ = is_refused_ || refused;
    if (is_news) shared_->log.write(LogLevel::warning, "peers", what);
    drop_stale();
    state_ = State::waiting;
    timer_.expires_after(backoff());
    timer_.async_wait([self = shared_from_this()](error_code cancelled) {
      if (cancelled || self->state_ != State::waiting) return;
      self->shared_->loop.begin_turn();
      self->drop_stale();
      self->state_ = State::idle;
      if (!self->queue_.empty()) self->connect();
    });
  }

  void drop_stream() {
    if (stream_) stream_->close();
    stream_.reset();
    write_error_ = {};
  }

  // Doubles per failure; the upper half is drawn, so that nodes do not knock in step.
  Duration backoff() {
    Duration delay = shared_->options.backoff_min;
    for (unsigned i = 1; i < failures_ && delay < shared_->options.backoff_max; ++i) delay *= 2;
    delay = std::min(delay, shared_->options.backoff_max);
    const auto half = static_cast<std::uint64_t>(delay.count()) / 2;
    return Duration(static_cast<Duration::rep>(half + shared_->jitter.below(half + 1)));
  }

  void drop_stale() {
    const TimePoint oldest = shared_->loop.now() - shared_->options.stale_after;
    while (!queue_.empty() && queue_.front().queued < oldest) {
      discount(queue_.front().size());
      queue_.pop_front();
      ++shared_->dropped;
    }
  }

  void discount(std::uint64_t bytes) {
    queued_bytes_ -= bytes;
    shared_->queued_bytes -= bytes;
  }

  std::shared_ptr<Shared> shared_;
  std::string address_;
  asio::steady_timer timer_;  // the back-off's end, or that of a trial
  State state_ = State::idle;
  std::unique_ptr<LinkDial> dial_;  // while connecting
  std::shared_ptr<Stream> stream_;  // while connected
  error_code write_error_;
  unsigned failures_ = 0;
  bool is_refused_ = false;
  std::string error_;  // Why the link last broke. Empty while it works.
  std::optional<LinkDial::Place> known_place_;
  std::deque<OutFrame> queue_;
  std::uint64_t queued_bytes_ = 0;  // queue_ and writing_
  std::vector<OutFrame> writing_;
  std::vector<asio::const_buffer> buffers_;
  std::array<char, kLinkPreambleBytes> preamble_ = link_preamble();
  bool preamble_pending_ = false;
  char answer_ = 0;
  TimePoint last_used_{};
  TimePoint kept_until_{};
};

TcpPeers::TcpPeers(Loop& loop, LogSink& log, PeersOptions options)
    : shared_(std::make_shared<Shared>(loop, log, std::move(options))) {}

TcpPeers::~TcpPeers() {
  stop();
}

void TcpPeers::send(const std::string& address, std::string frame) {
  Link* const link = link_to(address, true);
  if (link == nullptr) return;
  link->keep();
  link->send(std::move(frame));
}

void TcpPeers::name_members(MemberAt member_at) {
  shared_->member_at = std::move(member_at);
}

void TcpPeers::send_to_stranger(const std::string& address, std::string frame) {
  if (Link* const link = link_to(address, false)) link->send(std::move(frame));
}

std::string TcpPeers::connection_error(const std::string& address) const {
  const auto found = links_.find(address);
  return found == links_.end() ? std::string() : found->second->error();
}

TcpPeers::Link* TcpPeers::link_to(const std::string& address, bool of_member) {
  if (!shared_) return nullptr;
  auto found = links_.find(address);
  if (found == links_.end()) {
    if (links_.size() >= shared_->options.addresses_max && !make_room(of_member)) {
      ++shared_->dropped;
      return nullptr;
    }
    found = links_.emplace(address, std::make_shared<Link>(shared_, address)).first;
  }
  return found->second.get();
}

// A stranger's link goes first, whatever is queued there; a member's only for another member's.
bool TcpPeers::make_room(bool for_member) {
  const auto rank = [](const Link& link) { return std::pair(link.is_kept(), link.last_used()); };
  auto oldest = links_.end();
  for (auto it = links_.begin(); it != links_.end(); ++it) {
    const Link& link = *it->second;
    const bool may_go = !link.is_kept() || (for_member && link.forgettable());
    if (may_go && (oldest == links_.end() || rank(link) < rank(*oldest->second))) oldest = it;
  }
  if (oldest == links_.end()) return false;
  oldest->second->close();
  links_.erase(oldest);
  return true;
}

void TcpPeers::stop() {
  for (auto& [address, link] : links_) link->close();
  links_.clear();
  if (shared_ && shared_->handshakes) shared_->handshakes->stop();
  if (shared_) shared_->strangers_lookups.reset();
  shared_.reset();
}

std::uint64_t TcpPeers::reconnects() const {
  return shared_ ? shared_->reconnects : 0;
}

std::uint64_t TcpPeers::dropped() const {
  return shared_ ? shared_->dropped : 0;
}

}  // namespace lockstep::host
