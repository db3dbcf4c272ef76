#include "sim/apptest/app/fault_shrinker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "sim/apptest/app/clients/order_shrinker.h"

namespace lockstep::sim {
namespace {

// Without the faults [first, end). A later attempt of the same step moves up, because the attempts
// before it no longer fail.
std::vector<ClientFault> without_range(const std::vector<ClientFault>& faults, std::size_t first,
                                       std::size_t end) {
  std::vector<ClientFault> rest;
  std::map<ClientId, RequestPlace> previous;
  for (std::size_t i = 0; i < faults.size(); ++i) {
    if (i >= first && i < end) continue;
    RequestPlace& place = rest.emplace_back(faults[i]).fault.place;
    const auto before = previous.find(faults[i].client);
    const bool shares_step = before != previous.end() && before->second.step == place.step;
    if (i >= end) place.attempt = shares_step ? before->second.attempt + 1 : 1;
    previous[faults[i].client] = place;
  }
  return rest;
}

constexpr unsigned kLoneAbortsMax = 8;

class FaultShrinker {
 public:
  FaultShrinker(AppRun failure, const FaultTrial& trial)
      : best_(std::move(failure)), trial_(trial), is_concurrent_(best_.is_concurrent()) {}

  ShrunkRun shrink() {
    const std::size_t faults = best_.faults.size();
    const std::size_t switches = count_switches(best_.schedule.order);
    if (!best_.has_all_faults) return finish({.faults = "too many to shrink"});
    if (best_.schedule.clients > 1 && !is_concurrent_)
      return finish({.faults = "not shrunk", .order = "too many requests to record the order"});
    // A concurrent failure has come from a replay already.
    if (faults > 0 && !is_concurrent_ && !accept(best_.client_faults, std::nullopt))
      return finish({.faults = out_of_time_
                                   ? "not shrunk within --shrink-limit"
                                   : "not shrunk, because a second run with the same faults did "
                                     "not fail alike: the application is not deterministic"});
    drop_faults();
    // Fewer switches can make a fault unnecessary, and the other way round.
    while (is_concurrent_ && drop_switches() && drop_faults()) {
    }
    ShrinkNotes notes{.faults = note(faults, best_.faults.size()),
                      .order = note(switches, count_switches(best_.schedule.order))};
    if (best_.faults.empty())
      notes.faults = faults == 0 ? "none from the seed"
                                 : "because the failure also happens without any from the seed";
    if (is_serial_) notes.order = "and the failure also happens with --order serial";
    return finish(std::move(notes));
  }

 private:
  [[nodiscard]] std::string note(std::size_t before, std::size_t after) const {
    if (after >= before)
      return out_of_time_ ? "not shrunk within --shrink-limit"
                          : "and the failure does not happen with fewer";
    return fmt::format("shrunk from {}", before);
  }

  bool drop_faults() {
    const std::size_t before = best_.faults.size();
    if (before == 0) return false;
    if (drop(0, before) || (is_concurrent_ && accept({}, std::nullopt))) return true;
    if (before > 1 && keep_one_abort()) return true;
    for (std::size_t size = (before + 1) / 2; !out_of_time_; size = (size + 1) / 2)
      if (!drop_ranges(size) && size == 1) break;
    return best_.faults.size() < before;
  }

  // A retry repeats requests, so dropping a fault moves each later abort to another statement.
  // This tries the newest aborts alone, each at its own statement.
  bool keep_one_abort() {
    unsigned trials = 0;
    for (std::size_t i = best_.client_faults.size(); i-- > 0 && trials < kLoneAbortsMax;) {
      ClientFault alone = best_.client_faults[i];
      if (alone.fault.kind != AppFaultKind::abort_transaction) continue;
      alone.is_at_statement = true;
      ++trials;
      if (accept({alone}, is_concurrent_ ? std::optional(best_.schedule.order) : std::nullopt))
        return true;
    }
    return false;
  }

  // From the back, so that the places of the remaining faults are those that were seen.
  bool drop_ranges(std::size_t size) {
    const std::size_t before = best_.faults.size();
    for (std::size_t end = before; end > 0 && best_.faults.size() > 1;) {
      const std::size_t first = end - std::min(end, size);
      drop(first, end);
      end = std::min(first, best_.faults.size());
    }
    return best_.faults.size() < before;
  }

  // The requests that these faults made fail need no retry any more, so they leave the order.
  bool drop(std::size_t first, std::size_t end) {
    std::set<std::uint64_t> failed;
    for (std::size_t i = first; i < end; ++i)
      failed.insert(best_.client_faults[i].failed_turns.begin(),
                    best_.client_faults[i].failed_turns.end());
    Order order;
    for (std::size_t i = 0; i < best_.schedule.order.size(); ++i)
      if (!failed.contains(i + 1)) order.push_back(best_.schedule.order[i]);
    return accept(without_range(best_.client_faults, first, end),
                  is_concurrent_ ? std::optional(order) : std::nullopt);
  }

  bool drop_switches() {
    const std::size_t before = complexity(best_.schedule.order);
    is_serial_ = accept(best_.client_faults, Order{});
    if (is_serial_) return complexity(best_.schedule.order) < before;
    shrink_order(best_.schedule.order, [this](const Order& order) -> std::optional<Order> {
      std::optional<AppRun> run = fails_alike(best_.client_faults, order);
      if (!run || complexity(run->schedule.order) >= complexity(best_.schedule.order))
        return std::nullopt;
      best_ = std::move(*run);
      return best_.schedule.order;
    });
    return complexity(best_.schedule.order) < before;
  }

  std::optional<AppRun> fails_alike(const std::vector<ClientFault>& faults,
                                    const std::optional<Order>& order) {
    if (out_of_time_) return std::nullopt;
    std::optional<AppRun> run = trial_(faults, order);
    out_of_time_ = !run;
    if (run && run->signature != best_.signature) run.reset();
    return run;
  }

  bool accept(const std::vector<ClientFault>& faults, const std::optional<Order>& order) {
    std::optional<AppRun> run = fails_alike(faults, order);
    if (run) best_ = std::move(*run);
    return run.has_value();
  }

  ShrunkRun finish(ShrinkNotes notes) {
    notes.has_reached_limit = out_of_time_;
    return {.run = std::move(best_), .notes = std::move(notes)};
  }

  AppRun best_;
  const FaultTrial& trial_;
  bool is_concurrent_;
  bool is_serial_ = false;
  bool out_of_time_ = false;
};

}  // namespace

ShrunkRun shrink_faults(AppRun failure, const FaultTrial& trial) {
  return FaultShrinker(std::move(failure), trial).shrink();
}

}  // namespace lockstep::sim
