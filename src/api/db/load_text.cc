#include "api/db/load_text.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "api/db/dump_text.h"
#include "api/db/gzip_body.h"
#include "api/db/statements.h"
#include "api/db/statements_admission.h"
#include "api/db/text_encoding.h"
#include "api/http/url.h"
#include "api/json/json_request.h"
#include "api/request/aside.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "base/hash.h"
#include "sql/restore/scratch_database.h"
#include "sql/util/script.h"

namespace lockstep::api {
namespace {

struct TextLoad {
  bool replaces = false;
  ParseOptions options;
  sql::ScriptContext script;
};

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

Result<std::string> script_in(std::string_view body) {
  std::string text;
  const bool is_compressed = is_gzip(body);
  if (is_compressed) {
    TRY_ASSIGN(text, gunzip(body, kCommandBytesMax));
  }
  TRY_ASSIGN(text, decode_sql_text(is_compressed ? text : body));
  return loadable_text(text);
}

// Returns a database file if the load replaces the database, and a command otherwise.
Result<std::string> convert_text(std::string_view body, const TextLoad& load) {
  TRY_ASSIGN(std::string text, script_in(body));
  if (load.replaces) return sql::file_from_script(text, load.script);
  if (!edits_schema(text))
    return admit_command(single_statement(text.insert(0, sql::kScriptMark), load.options));
  // The lines of this dump are not the user's, so its errors name none.
  TRY_ASSIGN(text, sql::dump_from_script(text, load.script));
  return admit_command(single_statement(text, load.options));
}

void propose_text(Context& context, ExchangePtr exchange, Result<std::string> command) {
  if (auto refusal = refusal_of(command)) return exchange->responder.answer(std::move(*refusal));
  exchange->is_dump = true;
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  auto done = [&context, exchange = std::move(exchange)](Result<node::Answer> answer) mutable {
    answer_write(context, std::move(exchange), std::move(answer));
  };
  context.node.write(std::move(*command), context.life.guard(std::move(done)));
}

// Counts what the body has grown by against the memory for clients.
bool reserve_growth(Context& context, Exchange& exchange, std::size_t bytes) {
  const std::size_t held = exchange.request.body.size();
  if (!context.options.take_memory || bytes <= held + kLongBody) return true;
  auto more = context.options.take_memory(bytes - held, MemoryFor::request);
  if (!more) return false;
  using Both = std::pair<std::shared_ptr<void>, std::shared_ptr<void>>;
  exchange.memory = std::make_shared<Both>(std::move(exchange.memory), std::move(more));
  return true;
}

void serve_converted(Context& context, ExchangePtr exchange, Result<std::string> made,
                     Serve serve_file) {
  if (made && !reserve_growth(context, *exchange, made->size()))
    made = fail(Errc::busy,
                "server busy: not enough memory for this load (-max-memory); try again later, or "
                "load a SQLite file");
  if (!made) {
    const Errc code = made.error().code;
    const unsigned status = code == Errc::busy ? 503 : code == Errc::refused ? 413 : 400;
    const std::string_view text = made.error().text;
    return exchange->responder.answer(text_response(status, text.substr(0, kErrorTextBytesMax)));
  }
  if (serve_file == nullptr) return propose_text(context, std::move(exchange), std::move(made));
  exchange->request.body = std::move(*made);
  serve_file(context, std::move(exchange));
}

}  // namespace

void load_text(Context& context, ExchangePtr exchange, Serve serve_file) {
  const auto key = key_of(exchange->request);
  if (!key) return exchange->responder.answer(text_response(400, key.error().text));
  if (is_form_upload(exchange->request))
    return exchange->responder.answer(
        text_response(400,
                      "the request body is a multipart form (curl -F); send the file itself, with "
                      "curl --data-binary @FILE"));
  const WallTime now = context.clock.wall();
  TextLoad load{
      .replaces = asks_to_replace(exchange->request),
      .options = {.kind = wire::CommandKind::execute,
                  .transaction = exchange->params.transaction,
                  .no_parse = true,  // As in rqlite, the response has no rows.
                  .db_timeout = exchange->params.db_timeout,
                  .key = *key},
      .script = {.now = now,
                 .seed = hash64(context.self.value, static_cast<std::uint64_t>(now.unix_ms))}};
  if (!load.replaces) serve_file = nullptr;
  // Even a short body can be much work, so it always goes to a worker.
  const auto body = std::make_shared<std::string>(std::move(exchange->request.body));
  work_then(
      context, true, [body, load = std::move(load)] { return convert_text(*body, load); },
      [&context, body, serve_file,
       exchange = std::move(exchange)](Result<std::string> made) mutable {
        exchange->request.body = std::move(*body);
        serve_converted(context, std::move(exchange), std::move(made), serve_file);
      });
}

}  // namespace lockstep::api
