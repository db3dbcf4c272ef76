#include "sim/apptest/app/features/webhook_queue.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "base/check.h"

namespace lockstep::sim {
namespace {

// A test may refuse this many attempts on purpose without waiting for the sender's pauses.
constexpr unsigned kQuickRefusalsMax = 3;

struct BatchRange {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint64_t complete = 0;  // The batch has the end of every commit up to this index.
};

BatchRange range_of_batch(const std::string& body) {
  const boost::json::value batch = boost::json::parse(body);
  const boost::json::array& groups = batch.at("payload").as_array();
  BatchRange range{.first = groups.front().at("index").to_number<std::uint64_t>(),
                   .last = groups.back().at("index").to_number<std::uint64_t>()};
  range.complete = range.last - (groups.back().as_object().contains("more") ? 1 : 0);
  return range;
}

}  // namespace

void WebhookQueue::add(Machine& machine, std::shared_ptr<const std::string> body,
                       api::ChangeService::SentFn sent) {
  const auto dead =
      std::ranges::remove_if(batches_.begin() + (is_in_flight_ ? 1 : 0), batches_.end(),
                             [](const Batch& batch) { return !batch.process->alive(); });
  batches_.erase(dead.begin(), dead.end());
  batches_.push_back({&machine, machine.gate(), std::move(body), std::move(sent)});
  ++added_;
}

std::shared_ptr<const std::string> WebhookQueue::begin() {
  if (is_in_flight_ || batches_.empty()) return nullptr;
  is_in_flight_ = true;
  return batches_.front().body;
}

WebhookAttempt WebhookQueue::finish(api::WebhookReply reply) {
  CHECK(std::exchange(is_in_flight_, false));
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  const BatchRange range = range_of_batch(*batch.body);
  WebhookAttempt attempt{
      .node = batch.machine->number(),
      .first_index = range.first,
      .last_index = range.last,
      .is_duplicate = range.first <= accepted_index_,
      .result = reply.http_status == 0 ? reply.error : std::to_string(reply.http_status)};
  const bool is_accepted = reply.error.empty();
  is_unreachable_ = reply.http_status == 0;
  refusals_ = is_accepted ? 0 : refusals_ + 1;
  if (is_accepted) accepted_index_ = std::max(accepted_index_, range.complete);
  if (is_accepted && std::exchange(loses_response_, false)) {
    reply = {.error = "the connection was reset"};
    attempt.result += ", but the response is lost";
  }
  if (batch.process->alive())
    batch.machine->post([sent = std::move(batch.sent), reply]() mutable { sent(reply); });
  return attempt;
}

bool WebhookQueue::is_failing() const {
  return is_unreachable_ || refusals_ > kQuickRefusalsMax;
}

}  // namespace lockstep::sim
