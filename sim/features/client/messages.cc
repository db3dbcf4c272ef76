#include "sim/features/client/messages.h"

#include <cstddef>

#include "sim/features/causes/response_errors.h"

namespace lockstep::sim::real_client {
namespace {

std::string_view header_in(const auto& headers, std::string_view name) {
  for (const auto& [key, value] : headers)
    if (key == name) return value;
  return {};
}

}  // namespace

bool has_key(const client::Request& request) {
  return !header_in(request.headers, "Idempotency-Key").empty();
}

bool asks_for_empty_commit(const client::Request& request) {
  return header_in(request.headers, "X-Lockstep-Options").contains("empty-commit");
}

bool is_claim(const client::Request& request) {
  return request.body.starts_with(R"({"claim":)");
}

bool is_rollback(const client::Request& request) {
  return request.body.contains(R"({"sql":"ROLLBACK"})");
}

std::string_view opening_of(const client::Request& request) {
  for (const char* const start :
       {R"({"sql":"BEGIN)", R"({"sql":"begin)", R"({"sql":"SAVEPOINT outermost)"})
    if (const std::size_t at = request.body.find(start); at != std::string_view::npos)
      return std::string_view(request.body).substr(at);
  return {};
}

SeenResponse::SeenResponse(const client::Answer& answer)
    : status(answer.status),
      code(string_member(answer.body, R"("code":")")),
      message(code.empty() ? code : string_member(answer.body, R"("message":")")),
      reason(header_in(answer.headers, "x-lockstep-reason")),
      is_of_node(!header_in(answer.headers, "x-lockstep-node").empty()),
      has_lost_stream(header_in(answer.headers, "x-lockstep-stream") == "lost"),
      is_bare_replay(header_in(answer.headers, "x-lockstep-replayed") == "true" &&
                     answer.body.starts_with(R"({"baton":null)")),
      has_ticket(answer.body.contains(R"("ticket":")")),
      leaves_transaction_open(answer.body.contains(R"("is_autocommit":false)")),
      has_schema_version(answer.body.contains(R"("schema_version":")")) {}

}  // namespace lockstep::sim::real_client
