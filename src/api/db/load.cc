#include "api/db/load.h"

#include <utility>

#include "api/db/gzip_body.h"
#include "api/db/load_text.h"
#include "api/db/staged_load.h"
#include "api/db/statements.h"
#include "api/json/json_request.h"
#include "api/request/aside.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "sql/restore/loader.h"
#include "sql/restore/refusal_text.h"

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

// A compressed file is always staged, because its size is not known.
bool is_staged(const Context& context, const Exchange& exchange) {
  return exchange.request.rest != nullptr || is_gzip(exchange.request.body) ||
         exchange.request.body.size() > context.options.staged_from;
}

std::string command_of(std::string_view file) {
  wire::CommandWriter writer(wire::CommandKind::load, false, false, {});
  writer.statement("file");
  writer.parameter("", wire::BlobBytes{file});
  return writer.take();
}

Response refusal_of_file(const node::Answer& answer) {
  return text_response(500,
                       sql::explain_refusal(answer.result.error.substr(0, kErrorTextBytesMax)));
}

void answer_boot(Context& context, ExchangePtr exchange, Result<node::Answer> answer) {  // NOLINT
  if (answer && answer->result.error.empty()) {
    Response response = empty_response(200);
    add_served_by(context, *exchange, response);
    return exchange->responder.answer(std::move(response));
  }
  exchange->responder.answer(answer ? refusal_of_file(*answer)
                                    : text_response(503, verdict_on_write(answer.error()).text));
}

void answer_load(Context& context, ExchangePtr exchange, Result<node::Answer> answer) {
  if (answer && !answer->result.error.empty())
    return exchange->responder.answer(refusal_of_file(*answer));
  answer_write(context, std::move(exchange), std::move(answer));
}

using Answered = void (*)(Context&, ExchangePtr, Result<node::Answer>);

void load_file(Context& context, ExchangePtr exchange, Answered answered) {
  exchange->is_write = true;
  with_body(context, std::move(exchange), &command_of,
            [&context, answered](ExchangePtr asked, std::string command) {
              auto done = [&context, answered,
                           waits = std::move(asked)](Result<node::Answer> answer) mutable {
                answered(context, std::move(waits), std::move(answer));
              };
              context.node.write(std::move(command), context.life.guard(std::move(done)));
            });
}

// Unlike others it cannot be served again from the start.
void answer_staged(Context& context, ExchangePtr exchange, Answered answered,
                   Result<node::Answer> answer) {
  if (answer || answer.error().code == Errc::unknown)
    return answered(context, std::move(exchange), std::move(answer));
  const unsigned status = answer.error().code == Errc::invalid ? 400 : 503;
  exchange->responder.answer(text_response(status, answer.error().text));
}

void load_staged(Context& context, ExchangePtr exchange, Answered answered) {
  exchange->is_write = true;
  // What any node can tell needs no log.
  const std::string& body = exchange->request.body;
  const bool is_compressed = is_gzip(body);
  const std::string header =
      is_compressed ? gzip_prefix(body, kFileHeaderBytes) : body.substr(0, kFileHeaderBytes);
  if (auto why = sql::refused_file(header))
    return exchange->responder.answer(
        text_response(500, "cannot load the file: " + sql::explain_refusal(*why)));
  std::string begins = std::exchange(exchange->request.body, {});
  auto rest = std::exchange(exchange->request.rest, nullptr);
  if (is_compressed) rest = gunzip_stream(std::exchange(begins, {}), std::move(rest));
  load_in_pieces(
      context, std::move(begins), std::move(rest),
      [&context, answered, exchange = std::move(exchange)](Result<node::Answer> answer) mutable {
        answer_staged(context, std::move(exchange), answered, std::move(answer));
      });
}

}  // namespace

bool may_come_in_parts(std::string_view method, std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  return method == "POST" && (path == "/db/load" || path == "/boot");
}

bool comes_in_parts(const Request& request) {
  return may_come_in_parts(request.method, request.target) &&
         (request.body.starts_with(kFileMagic) || is_gzipped_file(request));
}

void serve_load(Context& context, ExchangePtr exchange) {
  if (!is_file(*exchange)) return load_text(context, std::move(exchange), serve_load);
  if (is_staged(context, *exchange)) {
    if (context.leads() || !exchange->params.redirect)
      return load_staged(context, std::move(exchange), answer_load);
    return pass_on(context, std::move(exchange));
  }
  if (context.leads()) return load_file(context, std::move(exchange), answer_load);
  exchange->is_write = true;
  pass_on(context, std::move(exchange));
}

void serve_boot(Context& context, ExchangePtr exchange) {
  const std::string& body = exchange->request.body;
  const auto refuse = [&exchange](unsigned status, std::string_view text) {
    exchange->responder.answer(text_response(status, text));
  };
  if (body.size() < kFileBytesMin) return refuse(503, "EOF");
  if (!body.starts_with(kFileMagic) && !is_gzipped_file(exchange->request))
    return refuse(400, "invalid SQLite data");
  if (!context.leads()) return refuse(503, "not leader");
  if (context.node.core().membership().members.size() > 1) return refuse(503, "not single-node");
  if (is_staged(context, *exchange)) return load_staged(context, std::move(exchange), answer_boot);
  load_file(context, std::move(exchange), answer_boot);
}

}  // namespace lockstep::api
