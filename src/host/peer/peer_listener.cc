#include "host/peer/peer_listener.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/steady_timer.hpp>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/request/audit.h"
#include "host/config/node_keys.h"
#include "host/log/complaints.h"
#include "host/net/handshakes.h"
#include "host/net/stream.h"
#include "host/os/source.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::size_t kReadBytes = 64u << 10;
constexpr std::size_t kFirstReadBytes = 4u << 10;  // until a member has spoken
// Members may share an address.
constexpr std::size_t kFewLinks = 8;
// Out of descriptors or memory: accepting again at once would spin.
constexpr Duration kPeerAcceptPause = milliseconds(50);

}  // namespace

struct PeerListener::State : std::enable_shared_from_this<State> {
  State(Loop& the_loop, LogSink& the_log, ListenerOptions the_options, OnFrame callback)
      : loop(the_loop),
        complaints(the_log, the_loop),
        options(std::move(the_options)),
        on_frame(std::move(callback)),
        acceptor(loop.io()),
        pause(loop.io()) {
    if (options.keys) handshakes.emplace(loop, options.handshakes_max, options.greeting_timeout);
  }

  void accept();
  void make_room();
  void hold(std::uint64_t bytes, std::uint64_t before);

  Loop& loop;
  Complaints complaints;
  const ListenerOptions options;
  OnFrame on_frame;
  tcp::acceptor acceptor;
  asio::steady_timer pause;
  std::optional<Handshakes> handshakes;
  bool stopped = false;
  std::uint64_t next_link = 1;
  std::map<std::uint64_t, std::weak_ptr<Link>> links;  // a link removes itself when it is closed
  using Sources = std::map<Source, std::size_t>;
  Sources sources;               // how many of them each host has
  std::uint64_t held_bytes = 0;  // of frames that are not complete
};

// One accepted connection; lives as long as one of its handlers is under way.
class PeerListener::Link : public std::enable_shared_from_this<Link> {
 public:
  Link(std::shared_ptr<State> listener, std::shared_ptr<Stream> stream, std::uint64_t id)
      : listener_(std::move(listener)),
        id_(id),
        stream_(std::move(stream)),
        greeting_(listener_->loop.io()),
        reader_(std::min(listener_->options.frame_bytes_max,
                         listener_->options.strangers_frame_bytes_max)),
        buffer_(kFirstReadBytes) {
    error_code error;
    stream_->socket().set_option(asio::socket_base::keep_alive(true), error);
    const auto remote = stream_->socket().remote_endpoint(error);
    if (error) return;
    is_v6_ = remote.address().is_v6();
    host_ = remote.address().to_string();
    remote_ = to_string({host_, remote.port()});
  }
  ~Link() { leave(); }
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  void start() {
    source_ = listener_->sources.try_emplace(source_of(stream_->socket().native_handle())).first;
    ++source_->second;
    greeting_.expires_after(listener_->options.greeting_timeout);
    greeting_.async_wait([weak = weak_from_this()](error_code error) {
      const auto self = weak.lock();
      if (!error && self && !self->reader_.greeted()) self->close();
    });
    listener_->handshakes ? wait_for_word() : read();
  }

  void close() {
    is_closed_ = true;
    greeting_.cancel();
    stream_->close();
    leave();
  }

  // What makes it worth keeping: that a member has spoken on it, and how lately.
  [[nodiscard]] std::pair<bool, TimePoint> worth() const { return {of_member_, spoken_}; }
  // Else that it has begun to say who it is, and that its host has few links.
  [[nodiscard]] bool has_begun() const { return has_begun_; }
  [[nodiscard]] std::size_t of_its_host() const { return std::max(source_->second, kFewLinks); }
  [[nodiscard]] std::uint64_t held_bytes() const { return held_bytes_; }

 private:
  void leave() {
    if (listener_->links.erase(id_) == 0) return;
    listener_->held_bytes -= held_bytes_;
    if (--source_->second == 0) listener_->sources.erase(source_);
  }

  // Who says nothing does not come as far as a handshake.
  void wait_for_word() {
    stream_->socket().async_wait(TcpSocket::wait_read,
                                 [self = shared_from_this()](const error_code& error) {
                                   if (error || self->is_closed_) return self->close();
                                   self->listener_->loop.begin_turn();
                                   self->hear_word();
                                 });
  }

  // The first bytes stay where they are for TLS to read.
  void hear_word() {
    std::array<char, kLinkPreambleBytes> word{};
    const ssize_t size = ::recv(stream_->socket().native_handle(), word.data(), word.size(),
                                MSG_PEEK | MSG_DONTWAIT);
    if (size <= 0) return close();
    const std::string_view bytes(word.data(), static_cast<std::size_t>(size));
    if (looks_like_tls(bytes)) return shake_hands();
    const auto preamble = link_preamble();
    const bool is_node = std::string_view(preamble.data(), preamble.size()).starts_with(bytes);
    if (is_node) refuse();
    if (looks_like_http(bytes))
      complain({Errc::invalid, "HTTP request on the Raft port"});
    else
      turn_away(std::string(is_node ? kOnlyWeHaveTls : "neither TLS nor a Lockstep peer"));
    close();
  }

  void shake_hands() {
    // They come faster than they can be given up, and each has a descriptor until then.
    if (listener_->handshakes->under_way() >= listener_->options.links_max / 2) return close();
    error_code error;
    stream_->socket().native_non_blocking(true, error);
    const int fd = stream_->socket().release(error);
    if (error) return close();
    has_begun_ = true;
    auto context = listener_->options.keys->incoming->now();
    listener_->handshakes->begin(fd, context, {},
                                 [self = shared_from_this(), context](Handshakes::Outcome outcome) {
                                   self->listener_->loop.begin_turn();
                                   self->shaken(context->settings(), std::move(outcome));
                                 });
  }

  void shaken(const tls::Settings& own, Handshakes::Outcome outcome) {
    if (outcome.fd < 0) {
      if (!is_closed_ && !outcome.only_looked) turn_away(explain_handshake(own, outcome.trouble));
      return close();
    }
    if (is_closed_) {
      ::close(outcome.fd);
      return;
    }
    stream_->assign(outcome.fd, is_v6_, std::move(outcome.channel));
    read();
  }

  // One without a key.
  void turn_away(const std::string& why) {
    complain({Errc::corrupt, why});
    if (listener_->options.audit != nullptr)
      listener_->options.audit->note(
          {.kind = "login", .user = {}, .from = remote_, .what = "TLS on the Raft port: " + why});
  }

  // Whoever speaks the other way learns why there is no link.
  void refuse() {
    error_code ignored;
    const std::string_view answer = no_common_tls();
    (void)stream_->socket().write_some(asio::buffer(answer.data(), answer.size()), ignored);
    stream_->socket().shutdown(TcpSocket::shutdown_send, ignored);
  }

  void read() {
    if (std::exchange(more_, false)) buffer_.resize(kReadBytes);
    stream_->async_read_some(asio::buffer(buffer_),
                             [self = shared_from_this()](error_code error, std::size_t size) {
                               if (error || self->is_closed_) return self->close();
                               self->take({self->buffer_.data(), size});
                             });
  }

  void take(std::string_view bytes) {
    if (!stream_->is_secure() && !reader_.greeted() && looks_like_tls(bytes)) {
      refuse();
      complain({Errc::corrupt, std::string(kOnlyTheyHaveTls)});
      return close();
    }
    const auto fed = reader_.feed(bytes, [this](std::string_view frame) {
      listener_->loop.begin_turn();
      if (listener_->on_frame(frame)) note_member();
      return !is_closed_;  // false once the callback stopped the listener
    });
    if (!fed) complain(fed.error());
    if (!fed || is_closed_) return close();
    const std::uint64_t before = std::exchange(held_bytes_, reader_.held_bytes());
    listener_->hold(held_bytes_, before);
    if (!is_closed_) read();
  }

  void note_member() {
    spoken_ = listener_->loop.now();
    if (std::exchange(of_member_, true)) return;
    more_ = true;
    reader_.limit_frames(listener_->options.frame_bytes_max);
  }

  void complain(const Error& error) {
    const bool probe = error.code == Errc::invalid;
    listener_->complaints.write(probe ? LogLevel::debug : LogLevel::warning, host_,
                                "closed the peer connection from " + remote_, error.text);
  }

  std::shared_ptr<State> listener_;
  std::uint64_t id_;
  const std::shared_ptr<Stream> stream_;  // without a socket while hands are shaken
  asio::steady_timer greeting_;
  LinkReader reader_;
  std::vector<char> buffer_;
  bool is_closed_ = false;
  bool more_ = false;  // the buffer is to be longer, once nobody looks into it
  bool of_member_ = false;
  bool has_begun_ = false;  // a handshake
  State::Sources::iterator source_;
  TimePoint spoken_{};
  std::uint64_t held_bytes_ = 0;
  bool is_v6_ = false;
  std::string host_ = "?";
  std::string remote_ = "?";
};

// The link that is worth least goes; of equals the oldest.
void PeerListener::State::make_room() {
  std::shared_ptr<Link> least;
  const auto rank = [](const Link& link) {
    return std::tuple(link.worth(), link.has_begun(), SIZE_MAX - link.of_its_host());
  };
  for (const auto& [id, weak] : links) {
    auto link = weak.lock();
    if (link && (!least || rank(*link) < rank(*least))) least = std::move(link);
  }
  if (least) least->close();
}

// A link holds so many bytes now. If all hold too much, the longest frame of a stranger is given
// up, or else the longest.
void PeerListener::State::hold(std::uint64_t bytes, std::uint64_t before) {
  held_bytes += bytes;
  held_bytes -= before;
  if (held_bytes <= options.unfinished_bytes_max) return;
  std::shared_ptr<Link> longest;
  const auto rank = [](const Link& link) {
    return std::pair(link.held_bytes() > 0 && !link.worth().first, link.held_bytes());
  };
  for (const auto& [id, weak] : links) {
    auto link = weak.lock();
    if (link && (!longest || rank(*link) > rank(*longest))) longest = std::move(link);
  }
  if (!longest) return;
  complaints.write(LogLevel::warning, "", "closed a peer connection",
                   "incomplete messages from peers use too much memory");
  longest->close();
}

void PeerListener::State::accept() {
  auto stream = std::make_shared<Stream>(loop.io());
  TcpSocket& socket = stream->socket();
  acceptor.async_accept(socket, [self = shared_from_this(), stream](error_code error) {
    if (self->stopped) return;
    if (error == asio::error::no_descriptors || error == asio::error::no_memory ||
        error == asio::error::no_buffer_space) {
      self->pause.expires_after(kPeerAcceptPause);
      self->pause.async_wait([self](error_code stopped_waiting) {
        if (!stopped_waiting && !self->stopped) self->accept();
      });
      return;
    }
    if (!error) {
      if (self->links.size() >= self->options.links_max) self->make_room();
      const std::uint64_t id = self->next_link++;
      const auto link = std::make_shared<Link>(self, stream, id);
      self->links.emplace(id, link);
      link->start();
    }
    self->accept();
  });
}

PeerListener::PeerListener(Loop& loop, LogSink& log, Listening socket, ListenerOptions options,
                           OnFrame on_frame)
    : state_(std::make_shared<State>(loop, log, std::move(options), std::move(on_frame))) {
  state_->acceptor.assign(socket.v6 ? tcp::v6() : tcp::v4(), socket.fd);
  state_->accept();
}

PeerListener::~PeerListener() {
  stop();
}

void PeerListener::stop() {
  if (std::exchange(state_->stopped, true)) return;
  error_code ignored;
  state_->acceptor.close(ignored);
  state_->pause.cancel();
  // A copy: closing may let a link die, which takes it out of the map.
  for (const auto& [id, weak] : std::map(state_->links)) {
    if (const auto link = weak.lock()) link->close();
  }
  if (state_->handshakes) state_->handshakes->stop();
}

std::size_t PeerListener::links() const {
  return state_->links.size();
}

}  // namespace lockstep::host
