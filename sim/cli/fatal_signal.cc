#include "sim/cli/fatal_signal.h"

#include <signal.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <utility>

namespace lockstep::sim {
namespace {

constexpr std::array kFatalSignals = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGXCPU};
constexpr unsigned kLastActionSeconds = 10;

std::function<void()> the_last_action;
std::array<struct sigaction, kFatalSignals.size()> previous_actions;
// The handler has its own stack, because the signal may be a stack overflow or arrive on a fiber.
std::array<char, 1u << 20> handler_stack;

void on_fatal_signal(int signal, siginfo_t* info, void*) {
  for (std::size_t i = 0; i < kFatalSignals.size(); ++i)
    ::sigaction(kFatalSignals[i], &previous_actions[i], nullptr);
  ::alarm(kLastActionSeconds);
  the_last_action();
  ::alarm(0);
  // A faulting instruction runs again on return, so a sanitizer's handler sees the real fault.
  if (info->si_code <= 0 || signal == SIGXCPU) ::raise(signal);
}

}  // namespace

void before_fatal_signal(std::function<void()> last_action) {
  the_last_action = std::move(last_action);
  stack_t stack{};
  stack.ss_sp = handler_stack.data();
  stack.ss_size = handler_stack.size();
  ::sigaltstack(&stack, nullptr);
  struct sigaction action{};
  action.sa_sigaction = &on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (std::size_t i = 0; i < kFatalSignals.size(); ++i)
    ::sigaction(kFatalSignals[i], &action, &previous_actions[i]);
}

}  // namespace lockstep::sim
