// SIGHUP, which has a node read its files again: it may come before there is anybody to heed it.
#pragma once

#include <functional>
#include <memory>

namespace lockstep::host {

class Loop;

// Of this thread and of those that it starts from now on: SIGHUP waits. Called before any other
// thread exists, it neither ends the process nor is lost.
void hold_hangups();
// This thread takes them again, also the one that waits: there is a handler now, or it is to mean
// what it means to any program.
void release_hangups();

// Acts on each SIGHUP, as a turn, also on one that waited for this; until it is destroyed. There
// may be several.
class Hangups {
 public:
  // `loop` outlives it. This thread takes SIGHUP from now on.
  Hangups(Loop& loop, std::function<void()> act);
  ~Hangups();
  Hangups(const Hangups&) = delete;
  Hangups& operator=(const Hangups&) = delete;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::host
