#include "api/console/console.h"

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/json/json_object.h"
#include "api/request/access.h"
#include "api/request/replies.h"

namespace lockstep::api {
namespace {

// The page loads only its own files and talks only to this node. Trusted Types make the browser
// refuse every assignment of a string as HTML, so that stored text cannot become markup.
constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

constexpr std::array kConsolePermissions{Permission::status,  Permission::query,
                                         Permission::execute, Permission::backup,
                                         Permission::load,    Permission::leader_ops};

const char* media_type_of(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/html; charset=utf-8";
}

Response file_response(std::string_view name) {
  const std::string_view content = console_file(name);
  if (content.empty()) return text_response(404, "the console has no such file");
  return {.status = 200,
          .headers = {{"Content-Type", media_type_of(name)},
                      {"Content-Security-Policy", kContentSecurityPolicy},
                      {"X-Content-Type-Options", "nosniff"},
                      // After an upgrade, a browser must not mix the files of two versions.
                      {"Cache-Control", "no-cache"}},
          .body = std::string(content)};
}

// `user` is empty for a client that has only the permissions of `*`.
Response session_response(const Context& context, std::string_view user) {
  const Access* const access = context.options.access;
  JsonObject may;
  for (const Permission each : kConsolePermissions)
    may.boolean(names_of(each), access == nullptr || access->may({.all = each}, user));
  Response response = json_response(JsonObject()
                                        .text("node_id", context.self.value)
                                        .boolean("auth", access != nullptr)
                                        .text("user", user)
                                        .raw("permissions", may.print())
                                        .print());
  response.headers.emplace_back("Cache-Control", "no-store");
  return response;
}

// Returns a rule that `user` meets and `*` does not, so that asking for it checks the password.
std::optional<Rule> rule_beyond_everyone(const Access& access, std::string_view user) {
  for (const Permission each : kConsolePermissions) {
    const Rule rule{.all = each};
    if (access.may(rule, user) && !access.may(rule, {})) return rule;
  }
  return std::nullopt;
}

// A browser answers each 401 with a password dialog, so the page asks here first and then avoids
// the requests that would be refused. With `must_sign_in`, a client that has not proven to be a
// user gets 401, which is how the page opens that dialog when `*` has the permission `ui`.
void serve_session(Context& context, ExchangePtr exchange, bool must_sign_in) {
  Access* const access = context.options.access;
  if (access == nullptr || !exchange->user.empty())
    return exchange->responder.answer(session_response(context, exchange->user));
  auto login = login_of(exchange->request.headers);
  const auto rule = login ? rule_beyond_everyone(*access, login->user) : std::nullopt;
  auto respond = context.life.guard([&context, must_sign_in, user = login ? login->user : "",
                                     asked = std::move(exchange)](Access::Verdict verdict) {
    if (verdict == Access::Verdict::allowed)
      return asked->responder.answer(session_response(context, user));
    if (must_sign_in || verdict == Access::Verdict::busy)
      return asked->responder.answer(refusal(verdict, true));
    asked->responder.answer(session_response(context, {}));
  });
  if (!rule) return respond(Access::Verdict::denied);
  access->ask(*rule, std::move(login), std::move(respond));
}

}  // namespace

void serve_console(Context& context, ExchangePtr exchange) {
  const auto target = parse_target(exchange->request.target);
  const std::string rest = target ? target->path.substr(kConsolePath.size()) : "";
  if (rest.empty()) {
    Response response = empty_response(301);
    // A relative reference keeps the path prefix of a reverse proxy.
    response.headers.emplace_back("Location", "console/");
    return exchange->responder.answer(std::move(response));
  }
  if (!rest.starts_with('/')) return exchange->responder.answer(empty_response(404));
  if (rest == "/session" || rest == "/sign-in")
    return serve_session(context, std::move(exchange), rest == "/sign-in");
  exchange->responder.answer(file_response(rest == "/" ? "index.html" : rest.substr(1)));
}

}  // namespace lockstep::api
