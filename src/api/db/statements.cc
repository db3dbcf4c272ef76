// The three endpoints that take SQL. Each turns its request into a command and lets the node write
// or read; what needs the leader elsewhere is passed on (forwarding.h).
#include "api/db/statements.h"

#include <algorithm>

#include "api/db/queued_writes.h"
#include "api/db/statements_admission.h"
#include "api/json/json_request.h"
#include "api/request/aside.h"
#include "api/request/client_options.h"
#include "api/request/forwarding.h"
#include "api/request/long_answers.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "base/no_memory.h"
#include "node/read/lag.h"

namespace lockstep::api {
namespace {

// Of a linearizable read, to see its index applied.
constexpr Tunable<Duration> kQueryWait{"read_apply_timeout", seconds(10)};
constexpr Tunable<Duration> kRequestWait{"request_read_timeout", seconds(1)};

// Precondition: key_of() the request is none or good, where it may write.
ParseOptions parse_options(const Exchange& exchange, wire::CommandKind kind) {
  const Params& params = exchange.params;
  const bool writes = kind != wire::CommandKind::query;
  return {.kind = kind,
          .transaction = params.transaction,
          .no_parse = params.no_parse,
          .db_timeout = params.db_timeout,
          .key = writes ? key_of(exchange.request).value() : std::string()};
}

Result<std::string> command_of(const std::string& body, bool plain_text,
                               const ParseOptions& options) {
  Result<std::string> command;
  const auto parse = [&] {
    command = admit_command(plain_text ? plain_statement(body, options)
                                       : parse_statements(body, options));
  };
  if (!if_there_is_memory(parse))
    return fail(Errc::busy, "server busy: not enough memory to parse the request; try again later");
  return command;
}

// Calls next(exchange, command). `plain_text`: the body is one SQL text, not JSON.
template <class Next>
void read_command(Context& context, ExchangePtr exchange, wire::CommandKind kind, bool plain_text,
                  Next next) {
  auto parse = [plain_text, options = parse_options(*exchange, kind)](const std::string& body) {
    return command_of(body, plain_text, options);
  };
  with_body(context, std::move(exchange), std::move(parse), std::move(next));
}

bool is_lagging_follower(const Context& context) {
  return !context.leads() && !LOCKSTEP_BUG(lagging_read_not_forwarded) &&
         node::is_lagging(context.node.core().leader_contact(), context.node.current_at());
}

// Whether the leader should read at this level. A linearizable read runs on any node that keeps up,
// which asks the leader for an index; but what another node passed on was meant for the leader.
bool needs_leader(const Context& context, const Exchange& exchange, node::ReadLevel level) {
  if (level == node::ReadLevel::none || context.leads() || exchange.read_at) return false;
  return level != node::ReadLevel::linearizable || exchange.forwarded ||
         is_lagging_follower(context);
}

node::ReadLevel level_of(const Context& context, const Exchange& exchange) {
  if (LOCKSTEP_BUG(lagging_read_is_stale) && exchange.params.level == Level::linearizable &&
      is_lagging_follower(context))
    return node::ReadLevel::none;
  // It matters to one level only, and takes a search. Only a voter forwards a read at that level.
  const bool voter =
      exchange.params.level == Level::automatic &&
      (exchange.forwarded || context.node.core().membership().is_voter(context.self));
  return resolve_level(exchange.params.level, voter);
}

Contact contact_of(const Context& context) {
  const auto& core = context.node.core();
  Contact contact{.leads = context.leads(), .age = {}, .lag = {}};
  if (const auto current = context.node.current_at()) contact.lag = context.clock.now() - *current;
  // The core forgets its last contact when an election begins. The node had one at current_at().
  const auto heard = core.leader_contact();
  contact.age = heard ? std::optional(context.clock.now() - *heard) : contact.lag;
  return contact;
}

void answer_error(Context& context, ExchangePtr exchange, Errc code, Verdict verdict) {
  // Somebody led a moment ago: an election is under way, and worth waiting for.
  const bool moving = code == Errc::not_leader && !context.node.core().leader();
  if (moving) verdict.form = Verdict::Form::later;
  switch (verdict.form) {
    case Verdict::Form::elsewhere:
      return pass_on(context, std::move(exchange));
    case Verdict::Form::later:
      return serve_later(context, std::move(exchange), std::move(verdict.text));
    case Verdict::Form::refusal:
      return exchange->responder.answer(refusal_response(verdict.text, verdict.outcome.reason));
    case Verdict::Form::envelope:
      return exchange->responder.answer(
          error_envelope(context, *exchange, std::move(verdict.text), verdict.outcome));
  }
}

}  // namespace

std::optional<Response> refusal_of(const Result<std::string>& command) {
  if (!command && command.error().code == Errc::busy) return refusal_response(command.error().text);
  if (!command) return text_response(400, command.error().text);
  if (command->size() <= kCommandBytesMax) return std::nullopt;
  constexpr std::uint64_t kMiB = 1u << 20;
  return text_response(413, "request too large: its statements and values take " +
                                std::to_string(command->size() / kMiB) + " MiB, the limit is " +
                                std::to_string(kCommandBytesMax / kMiB) + " MiB");
}

void answer_write(Context& context, ExchangePtr exchange, Result<node::Answer> answer) {
  if (answer && answer->result.key_taken)
    return exchange->responder.answer(text_response(422, answer->result.error));
  if (answer) return answer_results(context, std::move(exchange), std::move(*answer));
  const Errc code = answer.error().code;
  if (LOCKSTEP_BUG(failed_but_proposed) && (code == Errc::unknown || code == Errc::timeout)) {
    return exchange->responder.answer(refusal_response(kLeaderNotFound));
  }
  if (exchange->attempt && (code == Errc::unknown || code == Errc::timeout))
    return exchange->responder.answer(empty_response(wire::kUndecided));
  auto verdict = verdict_on_write(answer.error());
  // A leader that is out of service steps down or stops, so the sender should ask the next one.
  if (exchange->attempt && code == Errc::out_of_service) verdict.form = Verdict::Form::later;
  answer_error(context, std::move(exchange), code, std::move(verdict));
}

namespace {

void write(Context& context, ExchangePtr exchange, std::string command) {
  exchange->is_write = true;
  exchange->await_write();
  if (client_options_of(exchange->request).own_commit && !LOCKSTEP_BUG(own_commit_ignored))
    wire::request_own_commit(command);
  auto client = exchange->request.demand;
  const auto attempt = exchange->attempt;
  auto done = [exchange = std::move(exchange)](Result<node::Answer>&& answer) mutable {
    Context& its_context = exchange->context;
    answer_write(its_context, std::move(exchange), std::move(answer));
  };
  context.node.write(std::move(command), context.life.guard(std::move(done)), std::move(client),
                     attempt);
}

void answer_read(Context& context, ExchangePtr exchange, Result<node::Answer>&& answer) {
  auto stream = std::move(exchange->stream);
  if (answer && stream->has_taken())
    return answer_long_read(context, std::move(exchange), std::move(*answer), std::move(stream));
  if (answer) return answer_results(context, std::move(exchange), std::move(*answer));
  auto verdict = verdict_on_read(answer.error());
  if (answer.error().code == Errc::unknown && survives_failover(context, *exchange))
    verdict = {.form = Verdict::Form::later, .text = std::string(kLeaderNotFound)};
  answer_error(context, std::move(exchange), answer.error().code, std::move(verdict));
}

// What becomes of a read whose wait for its index times out.
enum class AfterTimeout : std::uint8_t {
  fail,
  forward_or_fail,   // It goes to the leader if this follower is behind.
  forward_or_retry,  // Likewise, and otherwise it waits here for the rest of its time.
};
struct ReadWait {
  Duration limit;
  AfterTimeout then = AfterTimeout::fail;
};

// A follower counts as lagging only after node::kLagLimit. A linearizable read that arrives sooner
// first waits only that long, so that it can still be forwarded early.
ReadWait read_wait(const Context& context, const Exchange& exchange, node::ReadLevel level,
                   Duration wait) {
  if (level != node::ReadLevel::linearizable || context.leads() || !context.node.core().leader())
    return {.limit = wait};
  const Duration elapsed = context.clock.now() - exchange.started;
  if (wait < 2 * node::kLagLimit()) return {.limit = wait, .then = AfterTimeout::forward_or_fail};
  if (elapsed < node::kLagLimit())
    return {.limit = node::kLagLimit(), .then = AfterTimeout::forward_or_retry};
  return {.limit = std::max(wait - elapsed, node::kLagLimit()),
          .then = AfterTimeout::forward_or_fail};
}

// If not, a read has timed out because the leader is silent, and forwarding would not help.
bool is_behind_leader(const Context& context) {
  if (context.leads() || LOCKSTEP_BUG(lagging_read_not_forwarded)) return false;
  return is_lagging_follower(context) || context.node.applied() < context.node.core().commit();
}

void finish_read(ExchangePtr exchange, AfterTimeout then, Result<node::Answer>&& answer) {
  Context& context = exchange->context;
  if (answer || answer.error().code != Errc::timeout || then == AfterTimeout::fail)
    return answer_read(context, std::move(exchange), std::move(answer));
  const Serve endpoint = exchange->serve;
  if (is_behind_leader(context)) {
    exchange->stream = nullptr;
    // The leader classifies the statements again, with its newer schema.
    exchange->is_write = endpoint == serve_request;
    return pass_on(context, std::move(exchange));
  }
  if (then == AfterTimeout::forward_or_fail)
    return answer_read(context, std::move(exchange), std::move(answer));
  exchange->stream = nullptr;
  endpoint(context, std::move(exchange));
}

void read_now(Context& context, ExchangePtr exchange, node::ReadLevel level, std::string&& command,
              Duration wait) {
  const ReadWait plan = read_wait(context, *exchange, level, wait);
  exchange->stream = std::make_shared<JsonStream>(context, render_options_of(*exchange),
                                                  exchange->responder.outlet());
  node::ReadTerms terms{.demand = exchange->request.demand, .stream = exchange->stream};
  auto done = [exchange = std::move(exchange),
               then = plan.then](Result<node::Answer>&& answer) mutable {
    finish_read(std::move(exchange), then, std::move(answer));
  };
  context.node.read(level, std::move(command), plan.limit, context.life.guard(std::move(done)),
                    std::move(terms));
}

// What the leader would have answered, as of the index that it named.
void read_at_index(Context& context, ExchangePtr exchange, std::string command) {
  const LogIndex index = exchange->read_at->applied;
  auto done = [&context, exchange = std::move(exchange),
               command = std::move(command)](bool applied) mutable {
    if (applied)
      return read_now(context, std::move(exchange), node::ReadLevel::none, std::move(command), {});
    exchange->responder.answer(
        error_envelope(context, *exchange, "timeout waiting for fsm", {Effect::none}));
  };
  context.node.when_applied(index, kQueryWait(), context.life.guard(std::move(done)));
}

void read(Context& context, ExchangePtr exchange, node::ReadLevel level, std::string&& command,
          Duration wait) {
  exchange->is_write = false;
  if (exchange->read_at) return read_at_index(context, std::move(exchange), std::move(command));
  const Params& params = exchange->params;
  if (level == node::ReadLevel::none && params.freshness > Duration::zero() &&
      !is_fresh(contact_of(context), params.freshness, params.freshness_strict) &&
      !(params.level == Level::automatic && LOCKSTEP_BUG(auto_ignores_freshness))) {
    return exchange->responder.answer(
        error_envelope(context, *exchange, "stale read", {Effect::none}));
  }
  read_now(context, std::move(exchange), level, std::move(command), wait);
}

// Calls next(exchange) once this node has applied what the client wants to see at least: its own
// writes, wherever they were answered. Who has left is no longer waited for.
template <class Next>
void when_seen(Context& context, ExchangePtr exchange, Next next) {
  const LogIndex least{exchange->params.min_index};
  if (context.node.applied() >= least) return next(std::move(exchange));
  const Duration left = exchange->started + exchange->params.timeout - context.clock.now();
  if (left <= Duration::zero() || exchange->client_left())
    return exchange->responder.answer(refusal_response(kMinIndexTimeout));
  context.node.when_applied(least, std::min(left, kClientCheck),
                            context.life.guard([&context, exchange = std::move(exchange),
                                                next = std::move(next)](bool applied) mutable {
                              if (applied) return next(std::move(exchange));
                              when_seen(context, std::move(exchange), std::move(next));
                            }));
}

// How long a linearizable read of /db/request waits. kRequestWait is shorter than an election.
Duration request_wait(const Context& context, const Exchange& exchange) {
  if (!survives_failover(context, exchange)) return kRequestWait();
  return std::clamp(exchange.params.timeout, kRequestWait(), kQueryWait());
}

void read_or_write(Context& context, ExchangePtr exchange, node::ReadLevel level,
                   std::string command, bool read_only) {
  if (read_only) {
    wire::set_command_kind(command, wire::CommandKind::query);
    const Duration wait = request_wait(context, *exchange);
    return read(context, std::move(exchange), level, std::move(command), wait);
  }
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  write(context, std::move(exchange), std::move(command));
}

void execute(Context& context, ExchangePtr exchange, Result<std::string>&& command) {
  if (auto refusal = refusal_of(command)) return exchange->responder.answer(std::move(*refusal));
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  write(context, std::move(exchange), std::move(*command));
}

void query(Context& context, ExchangePtr exchange, Result<std::string>&& command) {
  if (auto refusal = refusal_of(command)) return exchange->responder.answer(std::move(*refusal));
  const auto level = level_of(context, *exchange);
  if (needs_leader(context, *exchange, level)) return pass_on(context, std::move(exchange));
  Duration wait = exchange->params.linearizable_timeout.value_or(kQueryWait());
  if (wait <= Duration::zero()) wait = kRequestWait();
  if (exchange->params.min_index == 0)
    return read(context, std::move(exchange), level, std::move(*command), wait);
  when_seen(context, std::move(exchange),
            [&context, level, wait, text = std::move(*command)](ExchangePtr asked) mutable {
              read(context, std::move(asked), level, std::move(text), wait);
            });
}

// Of /db/request: what becomes of it depends on whether it only reads.
void classify(Context& context, ExchangePtr exchange, node::ReadLevel level, std::string command) {
  // Reads at this level are log entries like the writes beside them; and what has a key is answered
  // once, whatever it does.
  const bool is_logged = level == node::ReadLevel::strong || wire::has_key(command);
  if (is_logged && !exchange->read_at) {
    return read_or_write(context, std::move(exchange), level, std::move(command), false);
  }
  auto demand = exchange->request.demand;
  auto done = [&context, exchange = std::move(exchange), level](std::string text,
                                                                Result<bool> read_only) mutable {
    if (!read_only) return exchange->responder.answer(refusal_response(read_only.error().text));
    read_or_write(context, std::move(exchange), level, std::move(text), *read_only);
  };
  context.node.classify(std::move(command), std::move(demand), context.life.guard(std::move(done)));
}

void request(Context& context, ExchangePtr exchange, Result<std::string>&& command) {
  if (auto refusal = refusal_of(command)) return exchange->responder.answer(std::move(*refusal));
  const auto level = level_of(context, *exchange);
  // Here first: if the leader waited in vain, this node could not tell that nothing was written.
  when_seen(context, std::move(exchange),
            [&context, level, text = std::move(*command)](ExchangePtr asked) mutable {
              if (!needs_leader(context, *asked, level))
                return classify(context, std::move(asked), level, std::move(text));
              asked->is_write = true;  // for all this node knows
              pass_on(context, std::move(asked));
            });
}

// Its body is JSON, whatever type it says. A key would promise what a queue that may be lost cannot
// keep.
void serve_queued(Context& context, ExchangePtr exchange) {
  if (context.options.queue == nullptr)
    return exchange->responder.answer(not_implemented("queued writes"));
  if (!key_of(exchange->request)->empty())
    return exchange->responder.answer(text_response(
        400, "Idempotency-Key cannot be used with queued writes; remove the header or ?queue"));
  read_command(context, std::move(exchange), wire::CommandKind::execute, false,
               [&context](ExchangePtr asked, Result<std::string>&& command) {
                 queue_write(context, std::move(asked), std::move(command));
               });
}

}  // namespace

void serve_execute(Context& context, ExchangePtr exchange) {
  if (const auto key = key_of(exchange->request); !key)
    return exchange->responder.answer(text_response(400, key.error().text));
  if (exchange->params.queue) return serve_queued(context, std::move(exchange));
  const bool plain_text = is_plain_text(exchange->request);
  read_command(context, std::move(exchange), wire::CommandKind::execute, plain_text,
               [&context](ExchangePtr asked, Result<std::string>&& command) {
                 execute(context, std::move(asked), std::move(command));
               });
}

void serve_query(Context& context, ExchangePtr exchange) {
  if (exchange->request.method == "GET") {
    const bool is_long = exchange->request.target.size() >= kOffloadBytes();
    auto parse = [destination = exchange->destination,
                  options = parse_options(*exchange, wire::CommandKind::query)] {
      const auto& text = destination->params->q;
      return admit_command(single_statement(text ? *text : std::string_view(), options));
    };
    return work_then(context, is_long, std::move(parse),
                     [&context, asked = std::move(exchange)](Result<std::string> command) mutable {
                       query(context, std::move(asked), std::move(command));
                     });
  }
  const bool plain_text = is_plain_text(exchange->request);
  read_command(context, std::move(exchange), wire::CommandKind::query, plain_text,
               [&context](ExchangePtr asked, Result<std::string>&& command) {
                 query(context, std::move(asked), std::move(command));
               });
}

void serve_request(Context& context, ExchangePtr exchange) {
  if (const auto key = key_of(exchange->request); !key)
    return exchange->responder.answer(text_response(400, key.error().text));
  read_command(context, std::move(exchange), wire::CommandKind::request, false,
               [&context](ExchangePtr asked, Result<std::string>&& command) {
                 request(context, std::move(asked), std::move(command));
               });
}

}  // namespace lockstep::api
