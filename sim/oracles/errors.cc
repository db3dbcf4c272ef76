#include "sim/oracles/errors.h"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::sim {
namespace {

constexpr std::string_view kUndecidedPhrase = "may or may not";

constexpr auto kErrorStatuses = std::to_array<std::pair<unsigned, ErrorEffect>>({
    {400, ErrorEffect::none},
    {401, ErrorEffect::none},
    {403, ErrorEffect::none},
    {404, ErrorEffect::none},
    {405, ErrorEffect::none},
    {408, ErrorEffect::unknown},
    {409, ErrorEffect::none},
    {413, ErrorEffect::none},
    {422, ErrorEffect::none},
    {500, ErrorEffect::unknown},
    {503, ErrorEffect::none},
});

// The first phrase that an error contains decides. Any other error has had no effect.
constexpr auto kRequestErrors = std::to_array<std::pair<std::string_view, ErrorEffect>>({
    {kUndecidedPhrase, ErrorEffect::unknown},
    {"leadership lost while committing log", ErrorEffect::unknown},
    {"transaction left open by the request", ErrorEffect::executed},
    {"the request was executed", ErrorEffect::executed},
    {" of the request failed", ErrorEffect::executed},
    {"this request was carried out before", ErrorEffect::executed},
    {"unsupported value", ErrorEffect::executed},
});

constexpr auto kHranaErrors = std::to_array<HranaErrorRow>({
    {"SQLITE_BUSY_SNAPSHOT", 409, ErrorEffect::none, HranaErrorRow::Kind::rolled_back},
    {"TRANSACTION_TIMEOUT", 409, ErrorEffect::none, HranaErrorRow::Kind::rolled_back},
    {"TRANSACTION_ABORTED", 409, ErrorEffect::none, HranaErrorRow::Kind::rolled_back},
    {"STREAM_EXPIRED", 400, ErrorEffect::none, HranaErrorRow::Kind::rolled_back},
    {"SQLITE_BUSY", 503, ErrorEffect::none, HranaErrorRow::Kind::transient},
    {"UNAVAILABLE", 503, ErrorEffect::none, HranaErrorRow::Kind::transient},
    {"OUTCOME_UNKNOWN", 500, ErrorEffect::unknown, HranaErrorRow::Kind::transient},
    {"SQLITE_INTERRUPT", 400, ErrorEffect::none, HranaErrorRow::Kind::transient},
    {"SQLITE_NOMEM", 400, ErrorEffect::none, HranaErrorRow::Kind::transient},
    {"SQLITE_FULL", 400, ErrorEffect::none},
    {"BATON_REUSED", 400, ErrorEffect::unknown},
    {"RESPONSE_TOO_LARGE", 200, ErrorEffect::executed},
    {"ALREADY_COMMITTED", 409, ErrorEffect::executed},
    {"IDEMPOTENCY_KEY_REUSED", 422, ErrorEffect::none},
    {"INVALID_REQUEST", 400, ErrorEffect::none},
    {"INVALID_REQUEST", 405, ErrorEffect::none},
    {"REQUEST_TOO_LARGE", 413, ErrorEffect::none},
    {"UNAUTHORIZED", 401, ErrorEffect::none},
    {"UNAUTHORIZED", 403, ErrorEffect::none},
    {"CLAIM_REFUSED", 409, ErrorEffect::none},
    {"WRONG_CLUSTER", 409, ErrorEffect::none},
    {"LEADER_TOO_OLD", 501, ErrorEffect::none},
});

}  // namespace

std::optional<ErrorEffect> effect_of_header(const api::Response& response) {
  for (const auto& [name, value] : response.headers) {
    if (name != "X-Lockstep-Outcome") continue;
    if (value == "none") return ErrorEffect::none;
    return value == "executed" ? ErrorEffect::executed : ErrorEffect::unknown;
  }
  return std::nullopt;
}

std::optional<ErrorEffect> effect_of_status(unsigned status, std::string_view body) {
  for (const auto& [known, effect] : kErrorStatuses)
    if (known == status) return body.contains(kUndecidedPhrase) ? ErrorEffect::unknown : effect;
  return std::nullopt;
}

ErrorEffect effect_of_request_error(std::string_view error) {
  for (const auto& [phrase, effect] : kRequestErrors)
    if (error.contains(phrase)) return effect;
  return ErrorEffect::none;
}

bool is_load_error(std::string_view error) {
  return error.starts_with("read interrupted") || error.starts_with("server busy");
}

bool is_late_memory_refusal(std::string_view code, std::string_view message) {
  return code == "SQLITE_ERROR" && message.starts_with("server busy");
}

const HranaErrorRow* find_hrana_error(std::string_view code) {
  const auto* const row = std::ranges::find(kHranaErrors, code, &HranaErrorRow::code);
  return row == kHranaErrors.end() ? nullptr : row;
}

bool is_transient_error(std::string_view code) {
  const HranaErrorRow* const row = find_hrana_error(code);
  return row != nullptr && row->kind == HranaErrorRow::Kind::transient;
}

bool is_rollback_error(std::string_view code) {
  const HranaErrorRow* const row = find_hrana_error(code);
  return row != nullptr && row->kind == HranaErrorRow::Kind::rolled_back;
}

bool is_documented_failure(std::string_view code, unsigned status) {
  if (find_hrana_error(code) == nullptr) return code.starts_with("SQLITE_") && status == 400;
  return std::ranges::any_of(kHranaErrors, [&](const HranaErrorRow& row) {
    return row.code == code && row.status == status;
  });
}

}  // namespace lockstep::sim
