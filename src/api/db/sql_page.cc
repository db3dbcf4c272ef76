// GET and POST /db/sql: what rqlite makes of statements before it logs them (api/db/rewriting.h),
// or why a text is none. Any node answers for itself; nothing is executed.
#include <algorithm>

#include "api/admin/cluster.h"
#include "api/db/rewriting.h"
#include "api/db/statements.h"
#include "api/db/statements_admission.h"
#include "api/json/json_object.h"
#include "api/json/json_request.h"
#include "api/request/replies.h"
#include "base/check.h"

namespace lockstep::api {
namespace {

constexpr Duration kCompileWait = seconds(1);
// The page is made in a turn.
constexpr std::size_t kStatementsMax = 1'000;
constexpr std::size_t kBytesMax = 64u << 10;
// Of a text with several statements the last one is run, and those before are only compiled. So
// these stand around each text: whatever it ends in, an open comment included, it is not the last;
// and a PRAGMA is not the first, which could have the whole request refused.
constexpr std::string_view kFirst = "SELECT 1;";
constexpr std::string_view kLast = "\n/**/;SELECT 1";

// Of all that can be wrong with a statement, what is wrong with its text alone.
bool is_about_text(std::string_view error) {
  return error.ends_with("syntax error") || error == "incomplete input" ||
         error.starts_with("unrecognized token");
}

// As if it had been said of the text alone.
std::string error_of(const std::string& sql, std::string error) {
  if (sql.find(';') == std::string::npos && error == "near \";\": syntax error")
    return "incomplete input";
  if (const std::size_t at = error.find(kLast); at != std::string::npos)
    error.erase(at, kLast.size());
  return error;
}

std::string entry(const Exchange& exchange, Rng& rng, const std::string& sql,
                  const node::Answer& answer, std::size_t at) {
  JsonObject shown;
  shown.text("original", sql);
  const auto& statements = answer.result.statements;
  const auto* error =
      at < statements.size() ? std::get_if<sql::SqlError>(&statements[at].outcome) : nullptr;
  if (error != nullptr && is_about_text(error->text))
    return shown.text("error", error_of(sql, error->text)).print();
  const Params& params = exchange.params;
  const auto now = params.keeps_time ? std::nullopt : std::optional(exchange.context.clock.wall());
  return shown.text("rewritten", rewritten(sql, params.keeps_random ? nullptr : &rng, now)).print();
}

std::string compiling(const std::vector<std::string>& texts) {
  wire::CommandWriter writer(wire::CommandKind::query, false, false, {});
  // SQLite's texts end at a NUL.
  for (const std::string& each : texts)
    writer.statement(std::string(kFirst) + each.substr(0, each.find('\0')) + std::string(kLast));
  return writer.take();
}

}  // namespace

void serve_sql(Context& context, ExchangePtr exchange) {
  const bool get = exchange->request.method == "GET";
  if (get && !exchange->params.q)
    return exchange->responder.answer(text_response(400, "query not specified"));
  const ParseOptions options{.kind = wire::CommandKind::query};
  const auto bytes = get ? Result<std::string>(single_statement(*exchange->params.q, options))
                         : parse_statements(exchange->request.body, options);
  if (!bytes) return exchange->responder.answer(text_response(400, bytes.error().text));
  const auto command = wire::decode_command(*bytes);
  CHECK(command);
  if (command->statements.size() > kStatementsMax || bytes->size() > kBytesMax)
    return exchange->responder.answer(text_response(
        413, "request too large: /db/sql accepts at most 1000 statements and 64 KiB"));
  if (const auto admitted = admit_command(bytes); !admitted)
    return exchange->responder.answer(text_response(400, admitted.error().text));
  std::vector<std::string> texts;
  for (const wire::Statement& each : command->statements)
    if (!each.sql.empty()) texts.emplace_back(each.sql);
  std::string command_bytes = compiling(texts);
  node::ReadTerms terms{.demand = exchange->request.demand};
  context.node.read(
      node::ReadLevel::none, std::move(command_bytes), kCompileWait,
      context.life.guard([exchange = std::move(exchange),
                          texts = std::move(texts)](const Result<node::Answer>& answer) mutable {
        if (!answer) return exchange->responder.answer(text_response(503, answer.error().text));
        std::vector<std::string> entries;
        Rng rng(static_cast<std::uint64_t>(exchange->started.time_since_epoch().count()));
        for (std::size_t i = 0; i < texts.size(); ++i)
          entries.push_back(entry(*exchange, rng, texts[i], *answer, i));
        exchange->responder.answer(
            json_page(*exchange, JsonObject().raw("results", json_array(entries)).print()));
      }),
      std::move(terms));
}

}  // namespace lockstep::api
