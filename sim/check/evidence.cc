#include "sim/check/evidence.h"

#include <algorithm>

#include <fmt/format.h>

#include "sim/check/levels/log.h"

namespace lockstep::check {

namespace {

bool is_below_linearizable(const Operation& operation) {
  return is_pure_read(operation) && operation.level < Level::linearizable;
}

bool lacks_result(const Operation& operation) {
  if (operation.outcome != Outcome::ok || !is_pure_read(operation)) return false;
  return operation.kind == Kind::read ? !operation.known
                                      : std::ranges::none_of(operation.accesses, &Access::known);
}

}  // namespace

std::optional<std::string> lacks_evidence(const History& history, bool of_levels) {
  const auto& operations = history.operations;
  if (operations.empty()) return "the history has no client operations";
  const auto is_complete = [](const Operation& o) {
    return o.outcome != Outcome::info && !lacks_result(o);
  };
  if (std::ranges::none_of(operations, is_complete)) {
    return fmt::format("none of the {} operations completed with a known result",
                       operations.size());
  }
  if (!of_levels && std::ranges::none_of(operations, [&](const Operation& o) {
        return is_complete(o) && !is_below_linearizable(o);
      })) {
    return "all completed operations are reads at level none or weak; check them with --model "
           "levels";
  }
  if (of_levels && history.log.empty() && std::ranges::any_of(operations, [](const Operation& o) {
        return o.outcome != Outcome::fail && !writes_of(o).empty();
      })) {
    return "the history has writes but no commit lines, and the levels model needs the committed "
           "log; check linearizability with --model cas-register instead";
  }
  return std::nullopt;
}

std::optional<std::string> lacks_evidence(const ListHistory& history) {
  if (history.transactions.empty()) return "the history has no transactions";
  if (std::ranges::count(history.transactions, Outcome::ok, &Transaction::outcome) > 0) {
    return std::nullopt;
  }
  return fmt::format("none of the {} transactions succeeded", history.transactions.size());
}

std::optional<std::string> unchecked_reads(const History& history) {
  const auto weak = std::ranges::count_if(history.operations, [](const Operation& o) {
    return o.outcome == Outcome::ok && is_below_linearizable(o);
  });
  if (weak == 0) return std::nullopt;
  return fmt::format("reads at level none or weak ({}) are checked only by --model levels", weak);
}

}  // namespace lockstep::check
