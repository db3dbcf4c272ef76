#include "client/stream/error_code.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"

namespace lockstep::client {
namespace {

struct CodeText {
  Code code;
  std::string_view text;
};

constexpr CodeText kCodeTexts[] = {
    {Code::none, ""},
    {Code::already_committed, "ALREADY_COMMITTED"},
    {Code::baton_reused, "BATON_REUSED"},
    {Code::idempotency_key_reused, "IDEMPOTENCY_KEY_REUSED"},
    {Code::leader_too_old, "LEADER_TOO_OLD"},
    {Code::outcome_unknown, "OUTCOME_UNKNOWN"},
    {Code::request_too_large, "REQUEST_TOO_LARGE"},
    {Code::response_too_large, "RESPONSE_TOO_LARGE"},
    {Code::stream_expired, "STREAM_EXPIRED"},
    {Code::transaction_aborted, "TRANSACTION_ABORTED"},
    {Code::transaction_timeout, "TRANSACTION_TIMEOUT"},
    {Code::unauthorized, "UNAUTHORIZED"},
    {Code::unavailable, "UNAVAILABLE"},
    {Code::wrong_cluster, "WRONG_CLUSTER"},
    {Code::sqlite_auth, "SQLITE_AUTH"},
    {Code::sqlite_busy, "SQLITE_BUSY"},
    {Code::sqlite_busy_snapshot, "SQLITE_BUSY_SNAPSHOT"},
    {Code::sqlite_cantopen, "SQLITE_CANTOPEN"},
    {Code::sqlite_constraint, "SQLITE_CONSTRAINT"},
    {Code::sqlite_error, "SQLITE_ERROR"},
    {Code::sqlite_interrupt, "SQLITE_INTERRUPT"},
    {Code::sqlite_mismatch, "SQLITE_MISMATCH"},
    {Code::sqlite_misuse, "SQLITE_MISUSE"},
    {Code::sqlite_range, "SQLITE_RANGE"},
    {Code::sqlite_readonly, "SQLITE_READONLY"},
    {Code::sqlite_toobig, "SQLITE_TOOBIG"},
    {Code::claimed, "CLAIMED"},
    {Code::cluster_replaced, "CLUSTER_REPLACED"},
    {Code::not_lockstep, "NOT_LOCKSTEP"},
    {Code::tls_refused, "TLS_REFUSED"},
};

}  // namespace

ErrorCode::ErrorCode(Code code) : code_(code) {
  const CodeText* const found = std::ranges::find(kCodeTexts, code, &CodeText::code);
  CHECK(found != std::end(kCodeTexts));
  text_ = found->text;
}

ErrorCode ErrorCode::parse(std::string_view text) {
  const CodeText* const found = std::ranges::find(kCodeTexts, text, &CodeText::text);
  ErrorCode parsed;
  parsed.code_ = found != std::end(kCodeTexts) ? found->code : Code::other;
  parsed.text_ = text;
  return parsed;
}

bool ErrorCode::is_one_of(std::initializer_list<Code> codes) const {
  return std::ranges::find(codes, code_) != codes.end();
}

}  // namespace lockstep::client
