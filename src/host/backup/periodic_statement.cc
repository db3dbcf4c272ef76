#include "host/backup/periodic_statement.h"

#include <fmt/format.h>

#include "api/json/json_request.h"
#include "base/duration.h"
#include "host/backup/node_requests.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

void PeriodicStatement::attach(node::Node& node) {
  attached_.emplace();
  if (interval_ > Duration{}) schedule(node);
}

void PeriodicStatement::schedule(node::Node& node) {
  runs_.next = {loop_.wall().unix_ms + interval_ / milliseconds(1)};
  loop_.at(loop_.now() + interval_, attached_->guard([this, &node] { run(node); }));
}

void PeriodicStatement::run(node::Node& node) {
  if (node.core().role() != raft::Role::leader || !node.status().ready) return schedule(node);
  const auto done = [this, &node, began = loop_.now()](const Result<node::Answer>& answer) {
    if (const Status ran = outcome_of(answer); ran) {
      ++runs_.succeeded;
      runs_.last = loop_.wall();
      runs_.last_duration = loop_.now() - began;
    } else {
      ++runs_.failed;
      log_.write(LogLevel::warning, "maintenance",
                 fmt::format("automatic {} failed and runs again in {}: {}", sql_,
                             to_string(interval_), ran.error().text));
    }
    schedule(node);
  };
  node.write(api::single_statement(sql_, {.kind = wire::CommandKind::execute}),
             attached_->guard(done));
}

}  // namespace lockstep::host
