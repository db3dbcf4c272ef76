// PasswordQueue: compares passwords with hashes, one at a time, on a thread of its own that gives
// way to all other work: a hash is made to take long, and whoever guesses passwords pays with his
// own time.
//
// Users take turns, so that a storm of guesses at one of them holds up nobody else. Of each user a
// few different passwords wait at most; who comes beyond that is turned away.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/turns.h"
#include "node/common/lifeline.h"

namespace lockstep::host {

class Completions;
class Lane;
class Loop;

class PasswordQueue {
 public:
  struct Question {
    std::string user;  // whose turn it takes
    std::string password;
    std::string hash;
  };
  // Nothing: it was not compared, as too many wait.
  using Done = std::move_only_function<void(std::optional<bool> fits)>;

  // `loop` outlives this object.
  explicit PasswordQueue(Loop& loop);
  // Waits for what is being compared; no `done` runs any more.
  ~PasswordQueue();
  PasswordQueue(const PasswordQueue&) = delete;
  PasswordQueue& operator=(const PasswordQueue&) = delete;

  // Strand thread. `done` runs as a turn, or inside this call if there is no room. Who asks what
  // somebody else waits for already gets the same answer.
  void ask(Question question, Done done);
  // Strand thread. Other work that may take long, before whatever waits.
  void run(env::Task work, env::Task done);

  static constexpr std::size_t kWaitingMax = 8;  // of each user

 private:
  struct Job {
    std::string password;
    std::string hash;
    std::vector<Done> done;
  };
  using Jobs = std::vector<Job>;

  void begin_next();

  std::shared_ptr<Completions> completions_;
  std::unique_ptr<Lane> lane_;
  std::map<std::string, Jobs> waiting_;  // by user, the oldest first; none is empty
  std::string latest_;                   // whose turn it was
  bool busy_ = false;
  node::Lifeline life_;
};

}  // namespace lockstep::host
