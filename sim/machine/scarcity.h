// Scarcity: what clients that nobody simulates do to those of one machine. Now and then they hold
// all of the memory for clients (sql/limits/memory_budget.h), whose grain is so fine here that the
// reads of a seed are heavy; and they make the way to some clients slow.
#pragma once

#include <memory>
#include <optional>

#include "api/handler.h"
#include "base/rng.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/trace.h"
#include "sql/limits/memory_budget.h"

namespace lockstep::sim {

class Scarcity {
 public:
  using Options = std::optional<sql::MemoryBudget::Grain>;  // nothing: there is none

  // `queue` and `trace` outlive it. `node` is the number of the machine.
  Scarcity(EventQueue& queue, Trace& trace, Rng rng, Options options, std::size_t node);

  // Makes the node and the handler of a process draw on the memory. Those
  // are destroyed first.
  void govern(node::NodeOptions& node);
  void govern(api::HandlerOptions& handler);
  // Over how many pieces of its answer the client of a request that arrives now dawdles.
  [[nodiscard]] std::size_t request_arrives();
  // False: those clients are gone, until further notice.
  void allow(bool is_allowed);
  // What is reserved of the budget now; 0 if there is none.
  [[nodiscard]] std::uint64_t used_bytes() const { return budget_ ? budget_->used() : 0; }
  // Precondition: the process has given back all that it took.
  void process_ended();

 private:
  void fill(Duration after, Duration span);
  void set_full(bool is_full);

  EventQueue& queue_;
  Trace& trace_;
  Rng rng_;
  const std::size_t node_;
  const std::shared_ptr<sql::MemoryBudget> budget_;
  bool is_allowed_ = true;
  bool is_full_ = false;
};

}  // namespace lockstep::sim
