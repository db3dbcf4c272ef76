// Blockers knows how long the manual lets each client of an availability seed keep other writes
// waiting. A client marks its statements with the SQL comment that it gets here, and a waiting
// write is allowed that client's time only if a node has listed such a statement as running
// meanwhile.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Whether a write transaction that starts with `begin` may hold the writer between its requests.
bool holds_writer(const Swarm& swarm, std::string_view begin);

class Blockers {
 public:
  using Ids = std::set<std::size_t>;

  // `world` outlives it.
  explicit Blockers(World& world) : world_(world) {}

  // Each of these three returns the comment.
  std::string add_write(Duration limit);
  // All transactions with this comment together.
  std::string add_transaction(Duration limit);
  // A transaction whose client talks to the machine `owner`, and pauses for `think_time` in all. If
  // it holds the writer, it may do so while its owner runs, and then for kStoppedForwarderLimit.
  std::string add_owned(std::size_t owner, std::string_view begin, Duration think_time);

  // Returns those that have the writer now. It must be called once every `interval`.
  Ids look(Duration interval, std::optional<std::size_t> faulty_machine);
  [[nodiscard]] Duration allowance(const Ids& ids) const;
  [[nodiscard]] bool has_transaction(const Ids& ids) const;

 private:
  struct Owner {
    std::size_t machine = 0;
    std::uint64_t start = 0;  // Machine::starts() when the transaction began.
    Duration limit_max{};
    bool has_stopped = false;
  };
  struct Blocker {
    Duration limit{};
    bool is_transaction = true;
    std::optional<Owner> owner = {};
  };
  std::string add(Blocker blocker);
  [[nodiscard]] bool is_stopped(const Owner& owner, std::size_t leader) const;

  World& world_;
  std::vector<Blocker> all_;
};

}  // namespace lockstep::sim
