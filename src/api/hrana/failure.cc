#include "api/hrana/failure.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/json/json_response.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"

namespace lockstep::api::hrana {
namespace {

// libSQL's TypeScript client reads an error's code only if the type has no parameters.
constexpr std::string_view kJsonMediaType = "application/json";

// Up to release 0.5.0, a leader responds to POST / with this redirect to the console.
constexpr unsigned kRootRedirect = 302;

// By primary result code. A statement that fails without a code counts as SQLITE_ERROR.
constexpr auto kSqliteCodeNames = std::to_array<std::string_view>(
    {"SQLITE_ERROR",    "SQLITE_ERROR",   "SQLITE_INTERNAL", "SQLITE_PERM",     "SQLITE_ABORT",
     "SQLITE_BUSY",     "SQLITE_LOCKED",  "SQLITE_NOMEM",    "SQLITE_READONLY", "SQLITE_INTERRUPT",
     "SQLITE_IOERR",    "SQLITE_CORRUPT", "SQLITE_NOTFOUND", "SQLITE_FULL",     "SQLITE_CANTOPEN",
     "SQLITE_PROTOCOL", "SQLITE_EMPTY",   "SQLITE_SCHEMA",   "SQLITE_TOOBIG",   "SQLITE_CONSTRAINT",
     "SQLITE_MISMATCH", "SQLITE_MISUSE",  "SQLITE_NOLFS",    "SQLITE_AUTH",     "SQLITE_FORMAT",
     "SQLITE_RANGE",    "SQLITE_NOTADB"});

Code code_of_sqlite(int extended_code) {
  const auto primary = static_cast<std::size_t>(extended_code) & 0xffU;
  return {kSqliteCodeNames.at(primary < kSqliteCodeNames.size() ? primary : 0), 400};
}

int extended_code_of(const node::StreamError& error) {
  using Kind = node::StreamError::Kind;
  constexpr int kSqliteError = 1;
  constexpr int kSqliteBusy = 5;
  if (error.kind == Kind::busy) return kSqliteBusy;
  if (error.kind == Kind::conflict) return node::kSqliteBusySnapshot;
  if (error.kind != Kind::sql) return 0;
  return error.sqlite_code != 0 ? error.sqlite_code : kSqliteError;
}

Failure failure_of_response(const Response& response) {
  std::string text = response.body;
  if (text.ends_with('\n')) text.pop_back();
  if (response.is_broken ||
      (response.status == 503 && outcome_in(503, response.headers, text).effect != Effect::none))
    return failure(kOutcomeUnknown, text);
  switch (response.status) {
    case 400:
      return failure(kInvalidRequest, text);
    case 401:
      return failure(kUnauthorized,
                     "the credentials are missing or wrong, or the user lacks the query "
                     "permission; send Basic credentials or the bearer token USER:PASSWORD");
    case 403:
      return failure({kUnauthorized.name, 403}, text);
    case kRootRedirect:
    case 404:
      return failure(kLeaderTooOld,
                     "the leader runs a version of Lockstep without this endpoint; "
                     "finish the upgrade or transfer the leadership");
    case 405:
      return failure({kInvalidRequest.name, 405}, "this endpoint does not accept the method");
    case 413:
      return failure(kRequestTooLarge, text);
    case 503:
      return failure(kUnavailable, text + "; the request was not executed");
    default:
      return failure(
          response.status < 500 ? Code{kInvalidRequest.name, response.status} : kOutcomeUnknown,
          text);
  }
}

}  // namespace

Failure failure(Code code, std::string_view message, Reason reason) {
  return {.code = code,
          .message = std::string(message.substr(0, kErrorTextBytesMax)) + " (" +
                     std::string(code.name) + ")",
          .reason = reason};
}

Failure failure_of(const node::StreamError& error) {
  using Kind = node::StreamError::Kind;
  switch (error.kind) {
    case Kind::sql:
      return {code_of_sqlite(error.sqlite_code), error.text.substr(0, kErrorTextBytesMax)};
    case Kind::busy:
      return failure(kBusy, error.text);
    case Kind::conflict:
      return failure(kBusySnapshot, error.text);
    case Kind::timed_out:
      return failure(kTransactionTimeout, error.text, error.reason);
    case Kind::aborted:
      return failure(kTransactionAborted, error.text, error.reason);
    case Kind::unknown:
      return failure(kOutcomeUnknown, error.text, error.reason);
    case Kind::closed:
      return failure(kStreamExpired, "the stream has expired: " + error.text, error.reason);
    case Kind::key_taken:
      return failure(kKeyReused, error.text);
    case Kind::repeated:
      return failure(kAlreadyCommitted, error.text);
    case Kind::claim_refused:
      return failure(kClaimRefused, error.text);
  }
  std::unreachable();
}

Failure failure_of(const node::StreamError& error, const ClientOptions& options) {
  Failure result = failure_of(error);
  if (options.c_api) result.extended_code = extended_code_of(error);
  return result;
}

Reason reason_of(const Failure& failure) {
  constexpr std::array kCodesWithReason = {kStreamExpired, kBatonReused, kTransactionAborted,
                                           kTransactionTimeout, kOutcomeUnknown};
  if (std::ranges::find(kCodesWithReason, failure.code.name, &Code::name) == kCodesWithReason.end())
    return Reason::none;
  if (failure.reason != Reason::none) return failure.reason;
  return failure.code.name == kTransactionTimeout.name ? Reason::limit : Reason::fault;
}

std::string size_text(std::size_t bytes) {
  constexpr std::size_t kMiB = std::size_t{1} << 20U;
  return bytes % kMiB == 0 ? std::to_string(bytes / kMiB) + " MiB"
                           : std::to_string(bytes) + " bytes";
}

void append_error(std::string& out, const Failure& failure) {
  out += R"({"message":)";
  append_json_string(out, failure.message);
  out += R"(,"code":")";
  out += failure.code.name;
  out += '"';
  if (failure.extended_code != 0)
    out += R"(,"extended_code":)" + std::to_string(failure.extended_code);
  out += '}';
}

Response json_response(unsigned status, std::string body) {
  Response response{.status = status, .headers = {}, .body = std::move(body)};
  response.headers.emplace_back("Content-Type", kJsonMediaType);
  return response;
}

Response error_response(const Failure& failure) {
  std::string body;
  append_error(body, failure);
  // libsql-client-go reports only this member of an error response.
  body.back() = ',';
  body += R"("error":)";
  append_json_string(body, failure.message);
  body += '}';
  return with_outcome(json_response(failure.code.status, std::move(body)),
                      {failure.code.effect, reason_of(failure)});
}

Response in_protocol_form(Response response) {
  if ((response.status < 400 && response.status != kRootRedirect) ||
      response.status == kMisdirected)
    return response;
  const auto type = std::ranges::find(response.headers, std::string_view("Content-Type"),
                                      &Headers::value_type::first);
  if (type != response.headers.end() && type->second == kJsonMediaType) return response;
  Response converted = error_response(failure_of_response(response));
  for (auto& header : response.headers)
    if (header.first != "Content-Type" && header.first != kOutcomeHeader &&
        header.first != kReasonHeader)
      converted.headers.push_back(std::move(header));
  converted.common = std::move(response.common);
  converted.is_broken = response.is_broken;
  return converted;
}

Response unknown_unless_settled(Response response, const std::string& cause) {
  const auto has_code = [&response](Code code) {
    return response.status == code.status &&
           response.body.contains(R"("code":")" + std::string(code.name) + '"');
  };
  if (response.status == 200 ||
      std::ranges::any_of(
          std::array{kStreamExpired, kAlreadyCommitted, kKeyReused, kOutcomeUnknown}, has_code))
    return response;
  return error_response(
      failure(kOutcomeUnknown, cause + ", and the Idempotency-Key could not be looked up (status " +
                                   std::to_string(response.status) +
                                   "); the request may or may not take effect, so send it again"));
}

}  // namespace lockstep::api::hrana
