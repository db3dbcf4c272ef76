#include "sim/app/clients/unretried.h"

#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string_view>

namespace lockstep::sim {
namespace {

// An interactive transaction, or a request outside of one.
struct Work : Unretried {
  bool has_result = false;  // A statement succeeded.
  bool has_written = false;
  bool is_done = false;  // It committed, or had a result outside a transaction.

  void add(const RequestRecord& request) {
    if (first == nullptr && request.access.work_count > 0) first = &request;
    has_written = has_written || request.access.takes_writer;
    const bool ends = !is_transaction || request.access.leaves_transaction == false;
    // The application loses nothing if a rollback fails, or the COMMIT after its reads.
    if (is_transaction && request.access.rolls_back) return;
    const bool is_harmless =
        is_transaction && ends && has_result && !has_written && failed == nullptr;
    if (!is_harmless && (request.outcome != check::Outcome::ok || request.is_conflict)) {
      failed = &request;
      return;
    }
    has_result = has_result || request.access.work_count > 0;
    is_done = is_done || ends;
  }
};

// By the ID of the first request.
std::map<std::uint64_t, Work> work_in(const Journal& journal) {
  std::map<std::uint64_t, Work> all;
  // A request that is sent again has the baton of its first attempt, but no `transaction`.
  std::map<std::string_view, std::uint64_t> transactions;
  for (const RequestRecord& request : journal) {
    if (!request.place || !request.outcome || request.late_copy_of > 0) continue;
    std::uint64_t transaction = request.transaction;
    if (!request.baton.empty())
      transaction = transactions.try_emplace(request.baton, transaction).first->second;
    Work& work = all[transaction != 0 ? transaction : request.id];
    work.is_transaction = transaction != 0;
    work.add(request);
  }
  return all;
}

}  // namespace

std::optional<Unretried> find_unretried(const Journal& journal) {
  const std::map<std::uint64_t, Work> all = work_in(journal);
  // The first statements of later work.
  std::set<std::uint64_t> begun;
  std::set<std::uint64_t> done;
  for (const Work& work : all | std::views::values | std::views::reverse) {
    if (work.first == nullptr) continue;
    const std::uint64_t shape = work.first->access.work_shape;
    if (work.is_done) done.insert(shape);
    // Work that never had a result is replaced by its next attempt, however that ends.
    const bool is_retried = (work.has_result ? done : begun).contains(shape);
    if (work.failed != nullptr && !work.is_done && !is_retried)
      return static_cast<const Unretried&>(work);
    begun.insert(shape);
  }
  return std::nullopt;
}

}  // namespace lockstep::sim
