// The order and the lifetime of a signal's listeners.
#include "sim/world/signal.h"

#include <gtest/gtest.h>

#include <string>

namespace lockstep::sim {
namespace THIS_FILE {

TEST(Signal, calls_its_listeners_in_order_while_they_come_and_go) {
  Signal<char> signal;
  std::string calls;
  Subscription once;
  once = signal.subscribe([&](char event) {
    once.reset();
    signal.listen([&calls](char later) { calls += {'c', later}; });
    calls += {'a', event};
  });
  signal.listen([&calls](char event) { calls += {'b', event}; });
  signal.emit('1');
  signal.emit('2');
  EXPECT_EQ(calls, "a1b1b2c2");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
