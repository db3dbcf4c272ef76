#include "api/request/replies.h"

#include "api/request/client_options.h"
#include "api/request/outcome_headers.h"
#include "base/outcome_texts.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kJson = "application/json; charset=utf-8";
constexpr std::string_view kLeadershipLost = "leadership lost while committing log";
constexpr std::string_view kMayTakeEffect = "; it may or may not take effect";
constexpr std::string_view kDiskFull =
    "disk is full: no writes until there is space; free some on the leader's disk, or grow it";

Verdict verdict(Verdict::Form form, std::string text) {
  return {.form = form, .text = std::move(text)};
}

// A client may repeat what got a `refusal` or went `elsewhere`; of the rest it must not think that
// it failed (invariant: told "failed" means "never happens").
Verdict worded_verdict_on_write(const Error& error) {
  switch (error.code) {
    case Errc::not_leader:
    case Errc::no_leader:
      return verdict(Verdict::Form::elsewhere, std::string(kLeaderNotFound));
    case Errc::refused:
      return verdict(Verdict::Form::later, error.text);
    case Errc::busy:
    case Errc::over_quota:
    case Errc::out_of_service:
      return verdict(Verdict::Form::refusal, error.text);
    case Errc::no_space:
      return verdict(Verdict::Form::refusal,
                     error.failed_in_execution
                         ? "disk is full: " + error.text + ". Smaller writes may still work"
                         : std::string(kDiskFull));
    case Errc::unknown:
      return verdict(Verdict::Form::envelope, error.reason == Reason::limit
                                                  ? error.text + std::string(kMayTakeEffect)
                                                  : std::string(kLeadershipLost));
    case Errc::invalid:
      return verdict(Verdict::Form::envelope, error.text);
    default:
      return verdict(Verdict::Form::envelope, error.text + std::string(kMayTakeEffect));
  }
}

Response envelope_response(const Context& context, const Exchange& exchange,
                           const node::Answer* answer, std::string error) {
  const Envelope envelope{.result = answer != nullptr ? &answer->result : nullptr,
                          .error = std::move(error),
                          .time = context.clock.now() - exchange.started,
                          .raft_index = answer != nullptr ? answer->raft_index : LogIndex{}};
  auto body = render(envelope, render_options_of(exchange));
  if (body) return results_response(context, exchange, std::move(*body));
  return text_response(500, body.error().text);
}

}  // namespace

Response empty_response(unsigned status) {
  return {.status = status, .headers = {}, .body = {}};
}

Response bare_response(unsigned status, bool json) {
  Response response = json ? json_response({}) : empty_response(status);
  response.status = status;
  return response;
}

Response text_response(unsigned status, std::string_view text) {
  Response response = empty_response(status);
  response.headers.emplace_back("Content-Type", "text/plain; charset=utf-8");
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  // Only these requests are known to have had no effect. Some clients repeat a request by
  // themselves when they see this header.
  if (status == 503 && text.starts_with("server busy"))
    response.headers.emplace_back("Retry-After", "1");
  response.body = std::string(text) + "\n";
  return response;
}

Response json_response(std::string body) {
  Response response = empty_response(200);
  response.headers.emplace_back("Content-Type", kJson);
  response.body = std::move(body);
  return response;
}

Response not_implemented(std::string_view what) {
  return text_response(501, "not implemented: " + std::string(what));
}

Verdict verdict_on_write(const Error& error) {
  Verdict result = worded_verdict_on_write(error);
  result.outcome = outcome_of_write(error);
  return result;
}

Verdict verdict_on_read(const Error& error) {
  switch (error.code) {
    case Errc::not_leader:
    case Errc::no_leader:
      return verdict(Verdict::Form::elsewhere, std::string(kLeaderNotFound));
    case Errc::refused:
      return verdict(Verdict::Form::later, error.text);
    case Errc::busy:
    case Errc::out_of_service:
      return verdict(Verdict::Form::refusal, error.text);
    case Errc::no_space:
      return verdict(Verdict::Form::refusal, std::string(kDiskFull));
    case Errc::unknown:
      return verdict(Verdict::Form::envelope, std::string(kLeadershipLost));
    case Errc::stale:
      return verdict(Verdict::Form::envelope, "stale read");
    default:
      return verdict(Verdict::Form::envelope, error.text);
  }
}

void add_served_by(const Context& context, const Exchange& exchange, Response& response) {
  response.headers.emplace_back("X-Rqlite-Served-By", exchange.forwarded
                                                          ? context.node.status().raft_addr
                                                          : context.options.http_adv_addr);
}

Headers results_headers(const HandlerOptions& options) {
  Headers headers = common_headers(options);
  headers.emplace_back("Content-Type", kJson);
  headers.emplace_back("X-Rqlite-Served-By", options.http_adv_addr);
  return headers;
}

Response results_head(const Context& context) {
  Response response = empty_response(200);
  response.common = context.results_headers;
  return response;
}

Response results_response(const Context& context, const Exchange& exchange, std::string body) {
  if (!exchange.forwarded)
    return {
        .status = 200, .headers = {}, .body = std::move(body), .common = context.results_headers};
  Response response = json_response(std::move(body));
  add_served_by(context, exchange, response);
  return response;
}

RenderOptions render_options_of(const Exchange& exchange) {
  RenderOptions options = exchange.params.render;
  options.stored_values = client_options_of(exchange.request).stored_values;
  return options;
}

Response results_response(const Context& context, const Exchange& exchange,
                          const node::Answer& answer) {
  Response response = envelope_response(context, exchange, &answer, {});
  if (response.status == 200 && answer.result.error.empty()) return response;
  if (!exchange.is_write) return with_outcome(std::move(response), {Effect::none});
  return with_outcome(std::move(response), answer.result.error.empty()
                                               ? WriteOutcome{Effect::executed}
                                               : outcome_of_result(answer.result));
}

Response error_envelope(const Context& context, const Exchange& exchange, std::string error,
                        WriteOutcome outcome) {
  return with_outcome(envelope_response(context, exchange, nullptr, std::move(error)), outcome);
}

// The executor has undone a request that it fails as a whole, with the exceptions that the table
// lists. Only the text of those is stored with a key, or in a receipt.
WriteOutcome outcome_of_result(const sql::CommandResult& result) {
  return outcome_of_text(result.error).value_or(WriteOutcome{Effect::none});
}

}  // namespace lockstep::api
