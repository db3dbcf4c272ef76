#include "host/peer/link_dial.h"

#include <unistd.h>

#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>
#include <vector>

#include "host/config/node_keys.h"
#include "host/net/handshakes.h"
#include "host/os/address.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

// Its handlers keep it alive; once `done_` was called, or nobody waits for it, they do nothing.
class LinkDial::Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(Loop& loop, const NodeKeys* keys, Handshakes* handshakes, Done done)
      : loop_(loop),
        keys_(keys),
        handshakes_(handshakes),
        stream_(std::make_shared<Stream>(loop.io())),
        resolver_(loop.io()),
        timer_(loop.io()),
        done_(std::move(done)) {}

  void begin(const Target& target, Duration timeout) {
    timer_.expires_after(timeout);
    timer_.async_wait([self = shared_from_this()](error_code cancelled) {
      if (!cancelled) self->fail("connecting timed out");
    });
    const auto parsed = parse_host_port(target.address);
    if (!parsed)
      return asio::post(
          loop_.io(), [self = shared_from_this(), why = parsed.error().text] { self->fail(why); });
    host_ = parsed->host;
    if (target.place) return try_places({*target.place});
    error_code not_numeric;
    const auto literal = asio::ip::make_address(parsed->host, not_numeric);
    if (!not_numeric) return try_places({Place(literal, parsed->port)});
    auto done = std::bind_front(&Attempt::resolved, shared_from_this(), parsed->port);
    if (target.lookups != nullptr) return target.lookups->find(host_, std::move(done));
    resolver_.async_resolve(host_, "", [done](error_code error, const auto& found) {
      if (error) return done(lockstep::fail(Errc::not_found, error.message()));
      std::vector<std::string> all;
      for (const auto& each : found) all.push_back(each.endpoint().address().to_string());
      done(all);
    });
  }

  void give_up() {
    if (std::exchange(done_, nullptr)) close();
  }

 private:
  void resolved(std::uint16_t port, const NameLookups::Found& found) {
    if (!found) return fail("cannot resolve the host name: " + found.error().text);
    std::vector<Place> places;
    // Servers bind names in their IPv4 meaning (listen_on), so that is tried first.
    for (const bool v4 : {true, false}) {
      for (const std::string& each : *found) {
        error_code odd;
        const auto address = asio::ip::make_address(each, odd);
        if (!odd && address.is_v4() == v4) places.emplace_back(address, port);
      }
    }
    try_places(std::move(places));
  }

  void try_places(std::vector<Place> places) {
    if (!done_) return;
    places_ = std::move(places);
    asio::async_connect(stream_->socket(), places_,
                        [self = shared_from_this()](error_code error, const Place& at) {
                          if (error) return self->fail(error.message());
                          self->reached(at);
                        });
  }

  void reached(const Place& at) {
    if (!done_) return;
    place_ = at;
    if (keys_ == nullptr) return finish({.stream = stream_, .place = place_});
    error_code error;
    stream_->socket().native_non_blocking(true, error);
    const int fd = stream_->socket().release(error);
    if (error) return fail(error.message());
    auto context = keys_->outgoing->now();
    handshakes_->begin(fd, context, keys_->expected_at(host_),
                       [self = shared_from_this(), context](Handshakes::Outcome outcome) {
                         self->shaken(context->settings(), std::move(outcome));
                       });
  }

  void shaken(const tls::Settings& own, Handshakes::Outcome outcome) {
    if (outcome.fd < 0)
      return finish({.trouble = explain_handshake(own, outcome.trouble),
                     .is_refused = is_refusal(outcome.trouble)});
    if (!done_) {
      ::close(outcome.fd);
      return;
    }
    stream_->assign(outcome.fd, place_.address().is_v6(), std::move(outcome.channel));
    if (!stream_->socket().is_open()) return fail("out of file descriptors or memory");
    finish({.stream = stream_, .place = place_});
  }

  void fail(std::string why) { finish({.trouble = std::move(why)}); }

  void finish(Outcome outcome) {
    const auto done = std::exchange(done_, nullptr);
    if (!done) return;
    if (!outcome.stream) close();
    timer_.cancel();
    done(std::move(outcome));
  }

  void close() {
    timer_.cancel();
    resolver_.cancel();
    stream_->close();
  }

  Loop& loop_;
  const NodeKeys* const keys_;
  Handshakes* const handshakes_;
  const std::shared_ptr<Stream> stream_;
  tcp::resolver resolver_;
  asio::steady_timer timer_;
  Done done_;
  std::string host_;
  std::vector<Place> places_;
  Place place_;
};

LinkDial::LinkDial(Loop& loop, const NodeKeys* keys, Handshakes* handshakes, Target target,
                   Duration timeout, Done done)
    : attempt_(std::make_shared<Attempt>(loop, keys, handshakes, std::move(done))) {
  attempt_->begin(target, timeout);
}

LinkDial::~LinkDial() {
  attempt_->give_up();
}

}  // namespace lockstep::host
