#include "sim/apptest/app/clients/attempts.h"

#include <cstddef>
#include <set>

#include "sim/apptest/app/clients/retry_budget.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kAnyShape = 0;
constexpr std::size_t kAttemptsRememberedMax = 1'024;

// Unordered requests are not known to belong to their client.
ClientId known_client_of(const RequestRecord& request) {
  return request.turn > 0 ? request.client : 0;
}

}  // namespace

bool TransactionAttempts::Attempt::may_conflict(bool is_concurrent_mode) const {
  return is_concurrent_mode ? shape != 0 && !is_exclusive : has_read && !has_writer;
}

void TransactionAttempts::add_statements(const RequestRecord& request, Attempt& attempt) {
  const SqlAccess& access = request.access;
  ++attempt.requests;
  attempt.has_read |= !access.reads.empty();
  attempt.has_writer |= access.takes_writer;
  attempt.is_exclusive |= access.is_exclusive;
  has_write_transaction_ |= attempt.has_writer && request.id != request.transaction;
  if (attempt.shape != 0 || access.work_count == 0) return;
  attempt.shape = access.work_shape;
  attempt.beginning = request.sql + " in " + request_name(request);
  has_retry_ |= failures_of(attempt.shape).has_reached_application;
}

void TransactionAttempts::count(const RequestRecord& request) {
  if (request.transaction == 0 || !request.place) return;
  const ClientId client = known_client_of(request);
  Attempt& attempt = open_[request.transaction];
  if (!request.only_describes && !request.is_from_driver) add_statements(request, attempt);
  const std::set shapes{kAnyShape, attempt.shape};
  if ((request.outcome != check::Outcome::ok || request.is_conflict) &&
      !std::exchange(attempt.has_failed, true)) {
    for (const std::uint64_t shape : shapes) {
      Failures& failures = failures_[{shape, client}];
      ++failures.count;
      failures.has_reached_application |=
          request.was_aborted() || (request.is_conflict && request.id != request.transaction);
    }
  }
  if (request.access.leaves_transaction == false) {
    if (!attempt.has_failed && attempt.has_writer) {
      ++finished_[client];
      for (const std::uint64_t shape : shapes) failures_.erase({shape, client});
    }
    open_.erase(request.transaction);
  }
  if (open_.size() > kAttemptsRememberedMax) open_.erase(open_.begin());
  while (failures_.size() > kAttemptsRememberedMax) failures_.erase(failures_.begin());
}

void TransactionAttempts::forget_clients() {
  open_.clear();
  failures_.clear();
}

const TransactionAttempts::Attempt* TransactionAttempts::abortable(
    const RequestRecord& request) const {
  const auto found = open_.find(request.transaction);
  if (found == open_.end() || found->second.has_failed || request.only_describes ||
      request.is_from_driver)
    return nullptr;
  // A batch may have a ROLLBACK for the case that its statements fail.
  if (request.access.rolls_back && request.access.work_count == 0) return nullptr;
  return found->second.has_writer || request.access.takes_writer ? &found->second : nullptr;
}

TransactionAttempts::Failures TransactionAttempts::failures_of(std::uint64_t shape) const {
  Failures sum;
  for (auto each = failures_.lower_bound({shape, 0});
       each != failures_.end() && each->first.first == shape; ++each) {
    sum.count += each->second.count;
    sum.has_reached_application |= each->second.has_reached_application;
  }
  return sum;
}

bool TransactionAttempts::may_be_last_attempt(const RequestRecord& request) const {
  const std::uint64_t shape = open_.at(request.transaction).shape;
  const auto own = failures_.find({kAnyShape, known_client_of(request)});
  return (own != failures_.end() && own->second.count >= kFailuresMax) ||
         failures_of(shape != 0 ? shape : request.access.work_shape).count >= kFailuresMax;
}

StatementPlace TransactionAttempts::place_of(const RequestRecord& request) const {
  const auto finished = finished_.find(known_client_of(request));
  return {.transaction = finished == finished_.end() ? 0 : finished->second,
          .request = open_.at(request.transaction).requests};
}

}  // namespace lockstep::sim
