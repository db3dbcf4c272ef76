// KeyedCounter: clients that increment one counter, each time under a new Idempotency-Key, and ask
// any node until they are answered. An answer holds the value that its increment made, so it shows
// whether that happened again. Between new keys they ask for old ones that are still owed
// (docs/guide/consistency.md), most often for the very oldest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/clients/workload.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class KeyedCounter {
 public:
  // `world` outlives it, and runs no more once it is gone. Its tables are set up.
  explicit KeyedCounter(World& world);

  // Begins so many increments, over about `span`. Precondition: is_idle().
  void start(std::size_t increments, Duration span);
  [[nodiscard]] bool is_idle() const { return busy_ == 0; }
  // `value`: of the counter, on a node that has applied all. Precondition: is_idle().
  void judge(std::int64_t value);
  // Of all requests, repeated ones too.
  [[nodiscard]] const Record::Count& count() const { return count_; }

 private:
  struct Key {
    TimePoint sent;      // for the first time
    std::string answer;  // "": none yet
  };
  [[nodiscard]] std::size_t oldest_owed() const;
  void think();
  void ask(std::size_t key);
  void answered(std::size_t key, const Exchange& exchange);

  World& world_;
  Rng rng_;
  std::vector<Key> keys_;
  std::size_t keys_wanted_ = 0;  // when it is idle again
  std::size_t busy_ = 0;         // clients
  Duration think_max_{};
  std::set<check::Value> values_;  // that increments were answered with
  Record::Count count_;
};

}  // namespace lockstep::sim
