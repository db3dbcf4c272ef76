#include "client/waiter.h"

namespace lockstep::client {
namespace {

thread_local Waiter* current_waiter = nullptr;

}  // namespace

Waiter* Waiter::current() {
  return current_waiter;
}

void Waiter::set_current(Waiter* waiter) {
  current_waiter = waiter;
}

}  // namespace lockstep::client
