// From a request to its endpoint: headers for every response, parameters, route, method.
#include "api/handler.h"
#include "api/changes/webhook.h"

#include <algorithm>

#include "api/admin/cluster.h"
#include "api/changes/feed.h"
#include "api/db/backup.h"
#include "api/db/load.h"
#include "api/db/queued_writes.h"
#include "api/db/statements.h"
#include "api/hrana/between_nodes.h"
#include "api/hrana/endpoints.h"
#include "api/http/cross_site.h"
#include "api/json/json_weight.h"
#include "api/request/access.h"
#include "api/request/aside.h"
#include "api/request/audit.h"
#include "api/request/context.h"
#include "api/request/identity.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/request_note.h"
#include "api/request/routes.h"
#include "api/request/write_queue.h"
#include "api/text/lenient_base64.h"
#include "api/text/user_text.h"
#include "base/bugs.h"
#include "base/check.h"
#include "wire/joined_command.h"

namespace lockstep::api {
namespace {

using namespace std::string_view_literals;

// Hrana's errors get their outcome from their code.
bool reports_outcome(const Route& route) {
  return (is_sql(route) && !is_hrana(route)) || route.serve == serve_load ||
         route.serve == serve_boot;
}

// Counts the answer, also one that nobody gave, and adds the headers that every one carries.
Responder for_client(Context& context, const Destination& destination, const Request& request,
                     Responder&& responder) {
  const Route* const route = destination.route;
  const auto& params = destination.params;
  std::string_view q;
  if (params && params->q && request.method == "GET"sv) q = *params->q;
  auto note = RequestNote::make(context.options, request, route != nullptr && is_sql(*route), q);
  auto outlet = note ? note->tag(responder.outlet()) : responder.outlet();
  auto common = route != nullptr && is_hrana(*route) ? hrana_headers(context, request)
                                                     : context.common_headers;
  return Responder(
      [common = std::move(common), counters = context.options.counters, &clock = context.clock,
       runs_writes = route != nullptr && reports_outcome(*route),
       has_origin = !context.options.http_allow_origin.empty(), route = number_of(route),
       began = context.clock.now(), note = std::move(note),
       inner = std::move(responder)](Response&& response) mutable {
        const Duration took = clock.now() - began;
        counters->answered(route, response.status, took);
        if (runs_writes) complete_outcome(response);
        if (has_origin) expose_outcome(response);
        if (note) note->finish(response, took);
        if (!response.common) response.common = std::move(common);
        inner.answer(std::move(response));
      },
      std::move(outlet));
}

// Only statements to carry out and files are read on lanes; other bodies in a turn, if at all.
bool takes_long_body(const Route& route) {
  constexpr Serve kThose[] = {serve_execute, serve_query, serve_request,
                              serve_queue,   serve_load,  serve_boot};
  return is_hrana(route) || std::ranges::find(kThose, route.serve) != std::end(kThose);
}

Response method_not_allowed(const Route& route) {
  std::string methods;
  for (const char c : route.methods) methods += c == ' ' ? ", " : std::string(1, c);
  Response response = bare_response(405, route.json);
  // A POST to /db/queue is only for other nodes.
  response.headers.emplace_back("Allow", route.serve == &serve_queue ? "GET" : methods);
  return response;
}

// A browser sends only the methods and headers that the response to its preflight lists. The common
// headers keep rqlite's shorter lists, and a header that occurs twice counts as one list.
Response preflight_response(const HandlerOptions& options) {
  Response response = empty_response(200);
  if (options.http_allow_origin.empty()) return response;
  response.headers.emplace_back("Access-Control-Allow-Methods", "DELETE");
  response.headers.emplace_back("Access-Control-Allow-Headers",
                                "Authorization, Idempotency-Key, Last-Event-ID, X-Request-Id, "
                                "X-Lockstep-Position, X-Lockstep-Read-Level");
  return response;
}

// The client may do what it asks for.
void enter(Context& context, const Route& route, ExchangePtr exchange) {
  if (!allows(route, exchange->request.method))
    return exchange->responder.answer(method_not_allowed(route));
  if (route.serve == nullptr) return exchange->responder.answer(not_implemented(route.missing));
  if (exchange->request.body.size() > kLongBody && !takes_long_body(route))
    return exchange->responder.answer(text_response(
        413, "request too large: the limit here is " + std::to_string(kLongBody >> 10) + " KiB"));
  route.serve(context, std::move(exchange));
}

void judge(Context& context, const Route& route, ExchangePtr exchange) {
  if (may_be_forged(exchange->request, context.options.http_allow_origin))
    return exchange->responder.answer(text_response(
        403, "a page of another origin sent this request; allow it with -http-allow-origin"));
  const Rule rule = rule_of(route, exchange->request.method, exchange->params);
  auto login = login_of(exchange->request.headers);
  if (login) exchange->user = login->user;
  context.options.access->ask(
      rule, std::move(login),
      context.life.guard([&context, &route, rule,
                          exchange = std::move(exchange)](Access::Verdict verdict) mutable {
        // Where everybody may, no password was looked at.
        if (context.options.access->may(rule, {})) exchange->user.clear();
        const bool let_in = verdict == Access::Verdict::allowed;
        context.options.counters->judged(let_in);
        if (verdict != Access::Verdict::busy)
          note_client(context.options.audit, route, exchange->request, let_in);
        if (let_in) return enter(context, route, std::move(exchange));
        if (route.serve == serve_dump && verdict != Access::Verdict::busy)
          return exchange->responder.answer(dump_refusal());
        Response response = in_event_source_form(exchange->request, refusal(verdict, route.json));
        response.common = context.common_headers;  // The cluster's ID needs a login.
        exchange->responder.answer(std::move(response));
      }));
}

// What other nodes pass on counts as a request of this node's own clients does: its body, the
// command made of it, and what that takes once it is decoded. Short ones are served in any case; so
// are the batches of a queue or a file, which their senders keep few, and whose order matters.
void admit(Context& context, const Route& route, ExchangePtr exchange) {
  if (!context.options.take_memory ||
      exchange->request.body.size() < context.options.counted_from || route.serve == &serve_queue)
    return enter(context, route, std::move(exchange));
  with_body(
      context, std::move(exchange),
      [](const std::string& body) { return 2 * body.size() + JsonWeight().of(body); },
      [&context, &route](ExchangePtr asked, std::uint64_t bytes) {
        asked->memory = context.options.take_memory(bytes, MemoryFor::request);
        if (LOCKSTEP_BUG(memory_not_returned))
          context.options.turns->at(context.clock.now() + std::chrono::hours(24),
                                    [kept = asked->memory] {});
        if (asked->memory) return enter(context, route, std::move(asked));
        asked->responder.answer(refusal_response("server busy: the request needs " +
                                                 std::to_string((bytes >> 20) + 1) +
                                                 " MiB, more than is free in the leader's "
                                                 "memory budget (-max-memory); retry later"));
      });
}

// In rqlite's words.
Response remote_refusal(const Route& route) {
  constexpr std::pair<Serve, const char*> kNames[] = {
      {serve_execute, "Execute"}, {serve_query, "query"},        {serve_backup, "backup"},
      {serve_load, "load"},       {serve_remove, "remove node"}, {serve_leader, "stepdown"}};
  const auto* named = std::ranges::find(kNames, route.serve, &std::pair<Serve, const char*>::first);
  const std::string name = named == std::end(kNames) ? "Request" : named->second;
  return text_response(401, "remote " + name + " not authorized");
}

// The users of this node may be others than those of the one that was asked, if that has any. The
// batches of a queue or a file are of many clients, or come long after theirs: serve_queue() sees
// to them.
void judge_forwarded(Context& context, const Route& route, ExchangePtr exchange) {
  Access* const access = context.options.access;
  if (access == nullptr || route.serve == &serve_queue)
    return admit(context, route, std::move(exchange));
  const Rule rule = rule_of(route, exchange->request.method, exchange->params);
  const Headers& headers = exchange->request.headers;
  const auto user = std::ranges::find(headers, kUserHeader, &Headers::value_type::first);
  if (user != headers.end() && access->may(rule, user->second)) {
    exchange->user = user->second;
    return admit(context, route, std::move(exchange));
  }
  auto login = login_of(headers);
  if (login && !access->may(rule, {})) exchange->user = login->user;
  access->ask(rule, std::move(login),
              context.life.guard([&context, &route,
                                  exchange = std::move(exchange)](Access::Verdict verdict) mutable {
                if (verdict == Access::Verdict::allowed)
                  return admit(context, route, std::move(exchange));
                exchange->responder.answer(verdict == Access::Verdict::busy
                                               ? refusal(verdict, route.json)
                                               : remote_refusal(route));
              }));
}

// libSQL's server keeps a database for each namespace. Ignoring the headers that name one would let
// two tenants share this cluster's only database without noticing.
Status check_namespace(const Request& request, const HandlerOptions& options) {
  constexpr std::size_t kShownMax = 64;
  for (const auto& [header, value] : request.headers) {
    const bool is_encoded = header == "x-namespace-bin"sv;
    if (is_encoded ? value.empty() : header != "x-namespace"sv) continue;
    const std::optional<std::string> name =
        is_encoded ? from_lenient_base64(value) : std::optional<std::string>(value);
    if (!name)
      return fail(Errc::invalid, "the x-namespace-bin header \"" +
                                     escape_controls(value.substr(0, kShownMax)) +
                                     "\" is not base64. Remove it, or encode the name");
    if (*name == "default"sv || *name == options.namespace_name) continue;
    return fail(Errc::invalid, "unknown namespace \"" +
                                   escape_controls(name->substr(0, kShownMax)) +
                                   "\": a cluster has one database. Remove the " + header +
                                   " header, or give the nodes this name with -namespace");
  }
  return {};
}

void serve_at(Context& context, std::shared_ptr<const Destination>&& destination, Request&& request,
              Responder&& given, bool forwarded, std::optional<wire::AttemptId> attempt) {
  if (const Route* own = route_for_method(destination->route, request.method);
      own != destination->route)
    destination = std::make_shared<const Destination>(Destination{own, destination->params});
  const auto& [route, params] = *destination;
  // The node that passed it on adds its own headers.
  Responder plain =
      forwarded ? std::move(given) : for_client(context, *destination, request, std::move(given));
  Responder responder = route != nullptr && is_hrana(*route)
                            ? hrana::with_protocol_errors(std::move(plain))
                            : std::move(plain);
  if (request.method == "OPTIONS"sv) return responder.answer(preflight_response(context.options));
  if (!params) return responder.answer(text_response(400, params.error().text));
  if (route == nullptr) return responder.answer(empty_response(404));
  if (const Status known = forwarded ? Status() : check_namespace(request, context.options); !known)
    return responder.answer(text_response(400, known.error().text));
  ExchangePtr exchange(new Exchange{.context = context,
                                    .request = std::move(request),
                                    .destination = std::move(destination),
                                    .params = *params,
                                    .responder = std::move(responder),
                                    .started = context.clock.now(),
                                    .serve = route->serve,
                                    .route = number_of(route),
                                    .forwarded = forwarded,
                                    .attempt = attempt});
  if (forwarded) return judge_forwarded(context, *route, std::move(exchange));
  if (context.options.access != nullptr) return judge(context, *route, std::move(exchange));
  note_client(context.options.audit, *route, exchange->request, true);
  enter(context, *route, std::move(exchange));
}

void serve(Context& context, Request&& request, Responder&& given, bool forwarded,
           std::optional<wire::AttemptId> attempt = {}) {
  if (request.target.size() < kOffloadBytes())
    return serve_at(context, context.destinations.of(request.target), std::move(request),
                    std::move(given), forwarded, attempt);
  // The node may close before the worker has found the route, and then abandons the request.
  if (is_hrana(request)) given = hrana::with_protocol_errors(std::move(given));
  const auto target = std::make_shared<std::string>(std::move(request.target));
  work_then(
      context, true, [target] { return destination_of(*target); },
      [&context, target, request = std::move(request), given = std::move(given), forwarded,
       attempt](std::shared_ptr<const Destination> destination) mutable {
        request.target = std::move(*target);
        serve_at(context, std::move(destination), std::move(request), std::move(given), forwarded,
                 attempt);
      });
}

wire::ForwardReply reply_of(std::uint64_t id, Response response) {
  wire::ForwardReply reply;
  reply.id = id;
  reply.not_leader = response.status == kMisdirected;
  reply.status = response.status;
  reply.headers = std::move(response.headers);
  reply.body = std::move(response.body);
  return reply;
}

}  // namespace

Headers common_headers(const HandlerOptions& options) {
  Headers headers;
  headers.emplace_back("X-Rqlite-Version", options.version.empty() ? "unknown" : options.version);
  headers.emplace_back("Access-Control-Allow-Methods", "OPTIONS, GET, POST");
  headers.emplace_back("Access-Control-Allow-Headers",
                       options.access ? "Content-Type, Authorization" : "Content-Type");
  if (!options.http_allow_origin.empty()) {
    headers.emplace_back("Access-Control-Allow-Origin", options.http_allow_origin);
    headers.emplace_back("Access-Control-Expose-Headers",
                         "X-Lockstep-Position, X-Request-Id, X-Rqlite-Served-By, X-Rqlite-Version, "
                         "Warning");
  }
  if (options.access) {
    headers.emplace_back("Access-Control-Allow-Credentials", "true");
    headers.emplace_back("WWW-Authenticate", "Basic realm=\"rqlite\"");
  }
  return headers;
}

bool is_plain_text(const Request& request) {
  for (const auto& [name, value] : request.headers) {
    if (name == "content-type"sv) return value.starts_with("text/plain");
  }
  return false;
}

Result<std::string> key_of(const Request& request) {
  const std::string* key = nullptr;
  for (const auto& [name, value] : request.headers) {
    if (name != "idempotency-key"sv) continue;
    if (key != nullptr)
      return fail(Errc::invalid, "the request has more than one Idempotency-Key header");
    key = &value;
  }
  if (key == nullptr) return std::string();
  if (key->empty() || key->size() > wire::kKeyBytesMax)
    return fail(Errc::invalid, "an Idempotency-Key must be 1 to 255 bytes long");
  if (wire::is_numbered(*key))
    return fail(Errc::invalid, "an Idempotency-Key must not contain a zero byte");
  return *key;
}

// "Abandoned" promises nothing: the request may have been on its way already.
Responder& Responder::operator=(Responder&& other) noexcept {
  CHECK(!sink_);
  sink_ = std::exchange(other.sink_, nullptr);
  outlet_ = std::move(other.outlet_);
  return *this;
}

void Responder::abandon() {
  Response response = with_outcome(
      text_response(503, "request abandoned; it may or may not take effect"), {Effect::unknown});
  response.is_broken = true;
  sink_(std::move(response));
}

void Responder::answer(Response&& response) {
  CHECK(sink_);
  auto sink = std::exchange(sink_, nullptr);
  sink(std::move(response));
}

struct Handler::State {
  Context context;
  std::optional<WebhookSender> webhook = {};
};

Handler::Handler(node::Node& node, const env::Clock& clock, HandlerOptions options) {
  auto common = std::make_shared<const Headers>(common_headers(options));
  auto results = std::make_shared<const Headers>(results_headers(options));
  if (!options.counters) options.counters = std::make_shared<Counters>();
  state_ = std::unique_ptr<State>(
      new State{Context{.node = node,
                        .clock = clock,
                        .options = std::move(options),
                        .self = node.status().self,
                        .started = clock.now(),
                        .started_wall = clock.wall(),
                        .began_with_snapshot = node.status().durable != LogIndex{},
                        .last_backup = {},
                        .common_headers = std::move(common),
                        .results_headers = std::move(results),
                        .life = {}}});
  if (WriteQueue* queue = state_->context.options.queue.get())
    take_batches(state_->context, *queue);
  if (state_->context.options.changes) state_->webhook.emplace(state_->context);
}

Handler::~Handler() {
  if (WriteQueue* queue = state_->context.options.queue.get()) queue->detach();
}

void Handler::handle(Request&& request, Responder&& responder) {
  serve(state_->context, std::move(request), std::move(responder), false);
}

void Handler::serve_forwarded(wire::Forward request, std::shared_ptr<sql::Demand> demand,
                              std::move_only_function<void(wire::ForwardReply)> done) {
  if (request.kind == wire::ForwardKind::step)
    return hrana::serve_step(state_->context, std::move(request), std::move(demand),
                             std::move(done));
  hrana::mark_kind(request);
  const auto attempt = request.attempt();
  Responder responder(
      [id = request.id, attempt, done = std::move(done)](Response response) mutable {
        // See Responder::abandon(). The sender of an attempt can learn the outcome from the log.
        if (attempt && response.is_broken && response.status == 503)
          response = empty_response(wire::kUndecided);
        done(reply_of(id, std::move(response)));
      });
  serve(state_->context,
        Request{.method = std::move(request.method),
                .target = std::move(request.target),
                .headers = std::move(request.headers),
                .body = std::move(request.body),
                .demand = std::move(demand)},
        std::move(responder), true, attempt);
}

}  // namespace lockstep::api
