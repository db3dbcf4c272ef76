#include "sim/features/causes/response_errors.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <utility>

#include "sim/oracles/errors.h"

namespace lockstep::sim {
namespace {

using KindOfText = std::pair<std::string_view, ErrorKind>;

constexpr std::string_view kFullOfSqlite = "database or disk is full";
constexpr std::string_view kFullOfSpace = "disk is full:";

// One code covers several situations, so the first of these phrases in a message decides.
constexpr auto kKindOfPhrase = std::to_array<KindOfText>({
    {"the stream was lost", ErrorKind::lost_stream},
    {"lost with its stream", ErrorKind::lost_stream},
    {"disk is full", ErrorKind::disk_full},
    {"use the memory", ErrorKind::no_memory},
    {"not enough memory", ErrorKind::no_memory},
    {"memory budget", ErrorKind::no_memory},
    {"are waiting", ErrorKind::overload},
    {"too many forwarded", ErrorKind::overload},
    {"streams are in use", ErrorKind::overload},
    {"the write queue is full", ErrorKind::overload},
    {"the WAL is full", ErrorKind::overload},
    {"stored by all streams", ErrorKind::overload},
    {"too many password", ErrorKind::overload},
    {"read interrupted", ErrorKind::interrupted},
    {"the request was interrupted", ErrorKind::interrupted},
    {"the read was cancelled", ErrorKind::interrupted},
});

constexpr auto kKindOfCode = std::to_array<KindOfText>({
    {"UNAVAILABLE", ErrorKind::unavailable},
    {"OUTCOME_UNKNOWN", ErrorKind::unknown_outcome},
    {"TRANSACTION_ABORTED", ErrorKind::aborted},
    {"STREAM_EXPIRED", ErrorKind::lost_stream},
    {"SQLITE_BUSY", ErrorKind::busy},
    {"SQLITE_INTERRUPT", ErrorKind::interrupted},
    {"SQLITE_NOMEM", ErrorKind::no_memory},
    {"SQLITE_FULL", ErrorKind::disk_full},
});

// `code` is empty on the routes below /db/.
std::optional<ErrorKind> kind_of_error(unsigned status, std::string_view code,
                                       std::string_view message) {
  if (is_late_memory_refusal(code, message)) return ErrorKind::late_memory_refusal;
  // Generated SQL can use up a table's row IDs. Only the errors about space go on with a colon.
  if (code.empty() && message.contains(kFullOfSqlite) && !message.contains(kFullOfSpace))
    return std::nullopt;
  for (const auto& [phrase, kind] : kKindOfPhrase)
    if (message.contains(phrase)) return kind;
  for (const auto& [known, kind] : kKindOfCode)
    if (code == known) return kind;
  if (!code.empty()) return std::nullopt;
  if (status == 408 || effect_of_request_error(message) == ErrorEffect::unknown)
    return ErrorKind::unknown_outcome;
  return status == 503 ? std::optional(ErrorKind::unavailable) : std::nullopt;
}

}  // namespace

std::string_view string_member(std::string_view json, std::string_view opening) {
  const std::size_t found = json.find(opening);
  if (found == std::string_view::npos) return {};
  json.remove_prefix(found + opening.size());
  std::size_t end = 0;
  while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
  return json.substr(0, end);
}

std::vector<ResponseError> errors_in(const api::Response& response) {
  std::vector<ResponseError> errors;
  const auto add = [&](std::string_view code, std::string_view message) {
    // An error of Hrana repeats its message in the member `error`, without the code.
    if (std::ranges::count(errors, message, &ResponseError::message) > 0) return;
    const std::optional<ErrorKind> kind = kind_of_error(response.status, code, message);
    if (kind && std::ranges::count(errors, *kind, &ResponseError::kind) == 0)
      errors.push_back({.kind = *kind, .message = message});
  };
  const std::string_view body = response.body;
  if (!body.starts_with('{') && !body.starts_with('[')) {
    if (response.status >= 400) add("", body.substr(0, body.find('\n')));
    return errors;
  }
  // The second opening also finds `first_error`.
  for (const std::string_view opening : {R"(message":")", R"(error":")"}) {
    for (auto at = body.find(opening); at != std::string_view::npos; at = body.find(opening, at)) {
      const std::string_view message = string_member(body.substr(at), opening);
      at += opening.size() + message.size();
      const bool has_code = body.substr(at).starts_with(R"(","code":")");
      add(has_code ? string_member(body.substr(at), R"("code":")") : "", message);
    }
  }
  return errors;
}

}  // namespace lockstep::sim
