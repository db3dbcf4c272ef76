#include "host/runtime/hangups.h"

#include <pthread.h>
#include <signal.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <utility>

#include "host/runtime/loop.h"

namespace lockstep::host {

namespace {

void mask_hangups(int how) {
  sigset_t hangup;
  (void)::sigemptyset(&hangup);
  (void)::sigaddset(&hangup, SIGHUP);
  (void)::pthread_sigmask(how, &hangup, nullptr);
}

}  // namespace

void hold_hangups() {
  mask_hangups(SIG_BLOCK);
}

void release_hangups() {
  mask_hangups(SIG_UNBLOCK);
}

struct Hangups::State {
  State(Loop& the_loop, std::function<void()> the_act)
      : loop(the_loop), act(std::move(the_act)), signals(loop.io(), SIGHUP) {}
  void wait() {
    signals.async_wait([this](const boost::system::error_code& cancelled, int) {
      if (cancelled) return;
      loop.begin_turn();
      act();
      wait();
    });
  }

  Loop& loop;
  const std::function<void()> act;
  boost::asio::signal_set signals;
};

Hangups::Hangups(Loop& loop, std::function<void()> act)
    : state_(std::make_unique<State>(loop, std::move(act))) {
  state_->wait();
  release_hangups();
}

Hangups::~Hangups() = default;

}  // namespace lockstep::host
