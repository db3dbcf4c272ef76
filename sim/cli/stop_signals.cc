#include "sim/cli/stop_signals.h"

#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>

namespace lockstep::sim {
namespace {

constexpr std::array kStopSignals = {SIGTERM, SIGINT, SIGHUP};

volatile std::sig_atomic_t arrived_stop_signal = 0;

void on_stop_signal(int signal) {
  if (arrived_stop_signal == 0) arrived_stop_signal = signal;
}

// The handler stays installed after a signal, because `timeout` sends each signal twice.
void replace_stop_handlers(void (*from)(int), void (*to)(int)) {
  for (const int signal : kStopSignals) {
    struct sigaction action{};
    if (::sigaction(signal, nullptr, &action) != 0 || action.sa_handler != from) continue;
    action.sa_handler = to;
    action.sa_flags = SA_RESTART;
    ::sigaction(signal, &action, nullptr);
  }
}

}  // namespace

StopSignals::StopSignals() {
  replace_stop_handlers(SIG_DFL, &on_stop_signal);
}

StopSignals::~StopSignals() {
  restore();
}

bool StopSignals::have_arrived() {
  return arrived_stop_signal != 0;
}

void StopSignals::restore() {
  replace_stop_handlers(&on_stop_signal, SIG_DFL);
  const int signal = arrived_stop_signal;
  if (signal == 0) return;
  // The signal may have ended the reader of standard output too.
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::fflush(nullptr);
  (void)std::raise(signal);
  // The first process of a container ignores a signal that it sends to itself.
  _exit(128 + signal);
}

}  // namespace lockstep::sim
