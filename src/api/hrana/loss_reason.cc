#include "api/hrana/loss_reason.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sql/idempotency/dated_key.h"

namespace lockstep::api::hrana {
namespace {

constexpr std::array kCodesWithReason = {kStreamExpired, kBatonReused, kTransactionAborted,
                                         kTransactionTimeout, kOutcomeUnknown};

// Between nodes, which may run different releases, only the text of an error says its cause. These
// parts of the texts must therefore never change.
constexpr auto kReasonOfText = std::to_array<std::pair<std::string_view, std::string_view>>({
    {sql::kKeyExpiredError, "key-expired"},
    {"by an operator", "operator"},
    {"was idle for", "idle"},
    {"disk is full", "limit"},
    {"execute timeout", "limit"},
    {"out of memory", "limit"},
});

}  // namespace

std::string_view reason_of(const Failure& failure) {
  if (std::ranges::find(kCodesWithReason, failure.code.name, &Code::name) == kCodesWithReason.end())
    return {};
  for (const auto& [text, reason] : kReasonOfText)
    if (failure.message.contains(text)) return reason;
  return failure.code.name == kTransactionTimeout.name ? "limit" : "fault";
}

}  // namespace lockstep::api::hrana
