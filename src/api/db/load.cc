#include "api/db/load.h"

#include <algorithm>
#include <utility>

#include "api/db/gzip_body.h"
#include "api/db/staged_load.h"
#include "api/db/statements.h"
#include "api/http/url.h"
#include "api/json/json_request.h"
#include "api/request/aside.h"
#include "api/request/forwarding.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "sql/load_errors.h"
#include "sql/restore/refused_file.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kFileBegins = "SQLite format";
constexpr std::string_view kFileMagic{"SQLite format 3\0", 16};
constexpr std::size_t kFileBytesMin = 32;
constexpr std::size_t kFileHeaderBytes = 100;

bool is_gzipped_file(const Request& request) {
  return is_gzip(request.body) && gzip_prefix(request.body, kFileMagic.size()) == kFileMagic;
}

bool is_file(const Exchange& exchange) {
  return exchange.request.body.starts_with(kFileBegins) || is_gzipped_file(exchange.request);
}

// Compressed content is always uploaded in pieces, because its size is not known.
bool is_staged(const Context& context, const Exchange& exchange) {
  return exchange.request.rest != nullptr || is_gzip(exchange.request.body) ||
         exchange.request.body.size() > context.options.staged_from;
}

bool asks_to_replace(const Request& request) {
  const auto target = parse_target(request.target);
  if (!target) return false;
  const auto values = parse_query(target->raw_query);
  return values && values->contains("replace");
}

bool is_form_upload(const Request& request) {
  return request.body.starts_with("--") && std::ranges::any_of(request.headers, [](auto& header) {
           return header.first == "content-type" && header.second.starts_with("multipart/");
         });
}

// Errc::invalid with the text of a 400 response.
Result<wire::LoadOptions> options_of_load(const Exchange& exchange) {
  TRY_ASSIGN(std::string key, key_of(exchange.request));
  if (is_file(exchange)) return wire::LoadOptions{.key = std::move(key)};
  if (is_form_upload(exchange.request))
    return fail(Errc::invalid,
                "the request body is a multipart form (curl -F); send the file itself, with curl "
                "--data-binary @FILE");
  const bool replaces = asks_to_replace(exchange.request);
  return wire::LoadOptions{
      .form = replaces ? wire::LoadForm::replacing_script : wire::LoadForm::script,
      .transaction = exchange.params.transaction && !replaces,
      .db_timeout = exchange.params.db_timeout,
      .key = std::move(key)};
}

// Returns nullopt if the error belongs into an ordinary response with results.
std::optional<Response> refusal_of_load(const sql::CommandResult& result, wire::LoadForm form) {
  const std::string_view error = std::string_view(result.error).substr(0, kErrorTextBytesMax);
  if (error.empty() || result.key_taken) return std::nullopt;
  if (result.code == sql::LoadErrc::upload_lost || result.code == sql::LoadErrc::too_many_uploads)
    return refusal_response(error);
  if (result.code == sql::LoadErrc::text_refused)
    return text_response(400, error.substr(sql::kTextRefused.size()));
  if (form == wire::LoadForm::script) return std::nullopt;
  return with_outcome(text_response(500, error), outcome_of_result(result));
}

void answer_boot(Context& context, ExchangePtr exchange, Result<node::Answer> answer) {  // NOLINT
  if (!answer) {
    const Verdict verdict = verdict_on_write(answer.error());
    return exchange->responder.answer(
        with_outcome(text_response(503, verdict.text), verdict.outcome));
  }
  Response response = empty_response(200);
  add_served_by(context, *exchange, response);
  exchange->responder.answer(std::move(response));
}

using Answered = void (*)(Context&, ExchangePtr, Result<node::Answer>);

// Unlike other writes, an upload cannot be served again from the start.
node::AnswerFn responder_of_load(Context& context, ExchangePtr exchange, wire::LoadForm form,
                                 bool is_upload, Answered answered) {
  return [&context, form, is_upload, answered,
          exchange = std::move(exchange)](Result<node::Answer> answer) mutable {
    if (auto refusal = answer ? refusal_of_load(answer->result, form) : std::nullopt)
      return exchange->responder.answer(std::move(*refusal));
    if (answer || !is_upload || answer.error().code == Errc::unknown)
      return answered(context, std::move(exchange), std::move(answer));
    const unsigned status = answer.error().code == Errc::invalid ? 400 : 503;
    exchange->responder.answer(
        with_outcome(text_response(status, answer.error().text),
                     {Effect::none, outcome_of_write(answer.error()).reason}));
  };
}

void load_whole(Context& context, ExchangePtr exchange, const wire::LoadOptions& options,
                Answered answered) {
  exchange->await_write();
  with_body(
      context, std::move(exchange),
      [options](const std::string& body) { return wire::encode_load(options, body); },
      [&context, answered, form = options.form](ExchangePtr asked, std::string command) {
        auto client = asked->request.demand;
        context.node.write(
            std::move(command),
            context.life.guard(responder_of_load(context, std::move(asked), form, false, answered)),
            std::move(client));
      });
}

void load_staged(Context& context, ExchangePtr exchange, const wire::LoadOptions& options,
                 Answered answered) {
  const std::string& body = exchange->request.body;
  const bool is_compressed = is_gzip(body);
  if (options.form == wire::LoadForm::file) {
    const std::string header =
        is_compressed ? gzip_prefix(body, kFileHeaderBytes) : body.substr(0, kFileHeaderBytes);
    if (auto why = sql::refused_file(header))
      return exchange->responder.answer(
          with_outcome(text_response(500, std::string(sql::kFileRefused) + *why), {Effect::none}));
  }
  exchange->await_write();
  Upload upload{.begins = std::exchange(exchange->request.body, {}),
                .rest = std::exchange(exchange->request.rest, nullptr),
                .options = options,
                .client = exchange->request.demand};
  if (is_compressed)
    upload.rest = gunzip_stream(std::exchange(upload.begins, {}), std::move(upload.rest));
  load_in_pieces(context, std::move(upload),
                 responder_of_load(context, std::move(exchange), options.form, true, answered));
}

}  // namespace

bool may_come_in_parts(std::string_view method, std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  return method == "POST" && (path == "/db/load" || path == "/boot");
}

bool comes_in_parts(const Request& request) {
  return may_come_in_parts(request.method, request.target) &&
         (request.target.starts_with("/db/load") || request.body.starts_with(kFileMagic) ||
          is_gzipped_file(request));
}

void serve_load(Context& context, ExchangePtr exchange) {
  const auto options = options_of_load(*exchange);
  if (!options) return exchange->responder.answer(text_response(400, options.error().text));
  exchange->is_write = true;
  if (is_staged(context, *exchange) && (context.leads() || !exchange->params.redirect))
    return load_staged(context, std::move(exchange), *options, answer_write);
  if (context.leads()) return load_whole(context, std::move(exchange), *options, answer_write);
  pass_on(context, std::move(exchange));
}

void serve_boot(Context& context, ExchangePtr exchange) {
  const std::string& body = exchange->request.body;
  const auto refuse = [&exchange](unsigned status, std::string_view text) {
    exchange->responder.answer(with_outcome(text_response(status, text), {Effect::none}));
  };
  if (body.size() < kFileBytesMin) return refuse(503, "EOF");
  if (!body.starts_with(kFileMagic) && !is_gzipped_file(exchange->request))
    return refuse(400, "invalid SQLite data");
  if (!context.leads()) return refuse(503, "not leader");
  if (context.node.core().membership().members.size() > 1) return refuse(503, "not single-node");
  exchange->is_write = true;
  const auto load = is_staged(context, *exchange) ? load_staged : load_whole;
  load(context, std::move(exchange), {}, answer_boot);
}

}  // namespace lockstep::api
