// How a simulated client carries out an interactive transaction.
#include <memory>
#include <utility>

#include "sim/clients/client.h"
#include "sim/clients/full_disks.h"
#include "sim/clients/interactive/interactive_transaction.h"

namespace lockstep::sim {

void Client::begin_interactive(const Task& task) {
  const Swarm& swarm = world_.swarm();
  interactive_ = std::make_shared<InteractiveTransaction>(
      task, InteractiveTransaction::Options{.nodes = world_.size(),
                                            .timeout = swarm.client_timeout,
                                            .idle_limit = swarm.node.streams.idle_timeout,
                                            .was_disk_full = [this, began = world_.now()] {
                                              return may_have_met_full_disk(world_, began);
                                            }});
  interactive_called_ = world_.now().time_since_epoch().count();
  if (world_.trace().enabled()) trace_invoke(world_.trace(), process_, task);
  continue_interactive();
}

void Client::continue_interactive() {
  auto next = interactive_->next();
  if (!next) return end_interactive();
  const Duration pause = next->pause;
  world_.queue().after(pause, [this, send = std::move(*next)]() mutable {
    if (observer_ != nullptr) observer_->sent_request();
    world_.clients().send(send.node, std::move(send.request), send.timeout,
                          [this](const Exchange& exchange) {
                            interactive_->receive(exchange);
                            continue_interactive();
                          });
  });
}

void Client::add_interactive(Record& record) const {
  interactive_->add_to(record, process_, interactive_called_,
                       world_.now().time_since_epoch().count());
}

void Client::end_interactive() {
  add_interactive(record_);
  const auto transaction = std::exchange(interactive_, nullptr);
  const Answer& answer = transaction->answer();
  world_.trace().add("outcome", number_, static_cast<std::uint64_t>(answer.outcome));
  if (world_.trace().enabled())
    trace_completion(world_.trace(), {.task = transaction->task(),
                                      .exchange = {.fate = Fate::answered, .response = {}},
                                      .answer = answer,
                                      .client = process_,
                                      .node = {}});
  for (const Rule rule : transaction->judged()) world_.violations().judged(rule);
  if (const auto& objection = transaction->objection())
    world_.violations().report(world_.now(), objection->rule, objection->text);
  if (answer.outcome == check::Outcome::info) process_ += kProcessStride;
  if (!given_) return think();
  idle_ = true;
}

}  // namespace lockstep::sim
