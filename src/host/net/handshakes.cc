#include "host/net/handshakes.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstring>
#include <list>
#include <map>
#include <thread>
#include <utility>

#include "host/os/source.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

// The text is that of Go's server.
constexpr std::string_view kNotHttps =
    "HTTP/1.0 400 Bad Request\r\nX-Lockstep-Outcome: none\r\n\r\n"
    "Client sent an HTTP request to an HTTPS server.\n";

// Closes the socket unless somebody has taken it.
class OwnSocket {
 public:
  explicit OwnSocket(int fd) : fd_(fd) {}
  OwnSocket(OwnSocket&& other) noexcept : fd_(other.take()) {}
  OwnSocket& operator=(OwnSocket&&) = delete;
  ~OwnSocket() {
    if (fd_ >= 0) ::close(fd_);
  }
  [[nodiscard]] int take() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

}  // namespace

// All but what says otherwise belongs to its own thread.
struct Handshakes::State : std::enable_shared_from_this<State> {
  class Handshake;

  State(Loop& the_loop, std::size_t the_pending_max, Duration the_timeout)
      : loop(the_loop), pending_max(the_pending_max), timeout(the_timeout) {}

  void add(int fd, std::shared_ptr<const tls::Context> context, const std::string& server,
           Done done);
  void report(Done done, Outcome outcome);
  [[nodiscard]] Handshake& dispensable() const;

  Loop& loop;
  const std::size_t pending_max;
  const Duration timeout;
  asio::io_context io{1};
  std::list<std::shared_ptr<Handshake>> pending;  // the oldest first
  std::atomic<std::uint64_t> failed = 0;          // any thread
  std::atomic<bool> stopped = false;              // any thread
  std::thread thread;                             // strand thread
  std::size_t under_way = 0;                      // strand thread
};

class Handshakes::State::Handshake : public std::enable_shared_from_this<Handshake> {
 public:
  Handshake(State& state, int fd, Done done)
      : state_(state),
        source_(source_of(fd)),
        socket_(state.io),
        timer_(state.io),
        done_(std::move(done)) {
    error_code ignored;
    // Which family it is matters to nobody who only waits for it.
    socket_.assign(tcp::v4(), fd, ignored);
    if (!socket_.is_open()) ::close(fd);
  }

  void begin(std::list<std::shared_ptr<Handshake>>::iterator place,
             std::shared_ptr<const tls::Context> context, const std::string& server) {
    place_ = place;
    if (!socket_.is_open()) return fail("out of file descriptors or memory");
    channel_ = std::make_unique<tls::Channel>(std::move(context), socket_.native_handle(), server);
    timer_.expires_after(state_.timeout);
    timer_.async_wait([self = shared_from_this()](const error_code& cancelled) {
      if (!cancelled) self->fail("the TLS handshake timed out");
    });
    go_on();
  }

  [[nodiscard]] const Source& source() const { return source_; }

  // Nobody is told.
  void abandon() {
    done_ = nullptr;
    timer_.cancel();
    error_code ignored;
    socket_.close(ignored);
  }

  void fail(std::string trouble, bool only_looked = false) {
    if (!done_) return;
    if (!only_looked) ++state_.failed;
    channel_.reset();
    error_code ignored;
    socket_.close(ignored);
    finish({.trouble = std::move(trouble), .only_looked = only_looked});
  }

 private:
  void go_on() {
    if (!done_) return;
    using enum tls::Channel::State;
    switch (channel_->handshake().state) {
      case done:
        return succeed();
      case wants_read:
        return wait(tcp::socket::wait_read);
      case wants_write:
        return wait(tcp::socket::wait_write);
      case ended:
        return fail("the peer closed the connection during the TLS handshake");
      case failed:
        if (channel_->heard_http()) answer_plainly();
        return fail(channel_->trouble(), !channel_->has_heard());
    }
  }

  // What does not fit into the socket's empty buffer is none of our business any more.
  void answer_plainly() {
    (void)::send(socket_.native_handle(), kNotHttps.data(), kNotHttps.size(), MSG_NOSIGNAL);
  }

  void wait(tcp::socket::wait_type what) {
    socket_.async_wait(what, [self = shared_from_this()](const error_code& error) {
      if (!error) self->go_on();
    });
  }

  void succeed() {
    error_code error;
    const int fd = socket_.release(error);
    if (error) return fail(error.message());
    finish({.fd = fd, .channel = std::move(channel_)});
  }

  void finish(Outcome outcome) {
    timer_.cancel();
    state_.report(std::exchange(done_, nullptr), std::move(outcome));
    const auto self = shared_from_this();
    state_.pending.erase(place_);
  }

  State& state_;
  const Source source_;
  tcp::socket socket_;
  asio::steady_timer timer_;
  std::unique_ptr<tls::Channel> channel_;
  Done done_;
  std::list<std::shared_ptr<Handshake>>::iterator place_;
};

// The oldest of those who have the most under way: whoever opens many is in his own way, and not in
// that of clients who are far off, whose handshakes take long.
Handshakes::State::Handshake& Handshakes::State::dispensable() const {
  std::map<Source, std::size_t> counts;
  std::size_t most = 0;
  for (const auto& each : pending) most = std::max(most, ++counts[each->source()]);
  return **std::ranges::find_if(pending,
                                [&](const auto& each) { return counts[each->source()] == most; });
}

void Handshakes::State::add(int fd, std::shared_ptr<const tls::Context> context,
                            const std::string& server, Done done) {
  if (pending.size() >= pending_max) dispensable().fail("too many TLS handshakes are in progress");
  const auto handshake = std::make_shared<Handshake>(*this, fd, std::move(done));
  handshake->begin(pending.insert(pending.end(), handshake), std::move(context), server);
}

void Handshakes::State::report(Done done, Outcome outcome) {
  auto own = std::make_shared<OwnSocket>(outcome.fd);
  auto shared = std::make_shared<Outcome>(std::move(outcome));
  loop.post_from_any_thread([self = shared_from_this(), done = std::move(done),
                             own = std::move(own), shared = std::move(shared)] {
    if (self->stopped) return;
    --self->under_way;
    (void)own->take();
    done(std::move(*shared));
  });
}

Handshakes::Handshakes(Loop& loop, std::size_t pending_max, Duration timeout)
    : state_(std::make_shared<State>(loop, pending_max, timeout)) {
  state_->thread = std::thread([state = state_.get()] {
    const auto work = asio::make_work_guard(state->io);
    state->io.run();
  });
}

Handshakes::~Handshakes() {
  stop();
}

void Handshakes::begin(int fd, std::shared_ptr<const tls::Context> context,
                       const std::string& server, Done done) {
  ++state_->under_way;
  asio::post(state_->io, [state = state_.get(), own = OwnSocket(fd), context = std::move(context),
                          server, done = std::move(done)]() mutable {
    if (!state->stopped) state->add(own.take(), std::move(context), server, std::move(done));
  });
}

// The thread has ended before anything of its own is touched from here. Whoever is to be told may
// own this object, so nothing of him stays behind: neither with those under way, nor in what the
// thread has left to do.
void Handshakes::stop() {
  const auto state = state_;
  if (state->stopped.exchange(true)) return;
  state->io.stop();
  state->thread.join();
  for (const auto& each : std::exchange(state->pending, {})) each->abandon();
  state->io.restart();
  state->io.poll();
}

std::size_t Handshakes::under_way() const {
  return state_->under_way;
}

std::uint64_t Handshakes::failed() const {
  return state_->failed;
}

}  // namespace lockstep::host
