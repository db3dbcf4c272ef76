#include "api/db/queued_writes.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/admin/cluster.h"
#include "api/db/statements.h"
#include "api/json/json_indent.h"
#include "api/json/json_object.h"
#include "api/json/json_request.h"
#include "api/json/json_response.h"
#include "api/request/access.h"
#include "api/request/aside.h"
#include "api/request/client_options.h"
#include "api/request/forwarding.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/write_queue.h"
#include "api/text/go_format.h"
#include "base/codec.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "base/outcome_texts.h"
#include "node/write/forward_reports.h"
#include "node/write/write.h"
#include "sql/answer_codec.h"
#include "sql/idempotency/key_errors.h"
#include "sql/long_result.h"
#include "wire/command_header.h"
#include "wire/joined_command.h"
#include "wire/staged_file.h"

namespace lockstep::api {
namespace {

// A client whose write does not fit waits, as it does for rqlite, and looks this often.
constexpr Tunable<Duration> kFullPause{"queue_full_pause", milliseconds(10)};
// A batch is sent again if the leader neither answers nor reports that it is still running it for
// this many report intervals, plus the time that the batch takes to get there.
constexpr int kReportsAwaited = 5;
constexpr std::size_t kSlowestBytesPerMs = 1'000;
// On a batch, which is of many clients: its sender has users, and has judged each.
constexpr char kJudgedHeader[] = "lockstep-judged";
// Of a leader's word on a batch, where a statement takes a few bytes.
constexpr Tunable<std::size_t> kLongReply{"queue_reply_offload_bytes", 16u << 10};
// Between nodes: the batch was cancelled or ran out of time, and was rolled back.
constexpr unsigned kBatchStopped = 409;
// On the leader's refusal of a batch: see Error::failed_in_execution.
constexpr char kHasRunHeader[] = "lockstep-has-run";
// Each may be kilobytes in JSON.
constexpr std::size_t kFewFailures = 16;

Response queued_response(const Context& context, const Exchange& exchange, std::uint64_t sequence,
                         const WriteQueue::Outcome* outcome) {
  std::string body = "{\"results\":[]";
  const Duration time = context.clock.now() - exchange.started;
  if (exchange.params.render.timings && time != Duration::zero())
    append_json_number(body += ",\"time\":", static_cast<double>(time.count()) / 1e9);
  body += ",\"sequence_number\":" + std::to_string(sequence);
  if (exchange.params.render.raft_index && outcome != nullptr && outcome->raft_index != LogIndex{})
    body += ",\"raft_index\":" + to_string(outcome->raft_index);
  if (outcome != nullptr && outcome->errors > 0) {
    body += ",\"errors\":" + std::to_string(outcome->errors);
    append_json_string(body += ",\"first_error\":", outcome->first_error);
  }
  if (outcome != nullptr && outcome->is_dropped)
    append_json_string(body += ",\"error\":", outcome->first_error);
  Response response = json_page(exchange, body + "}");
  add_served_by(context, exchange, response);
  if (outcome == nullptr || !outcome->is_dropped) return response;
  return with_outcome(std::move(response), {outcome->is_in_doubt ? Effect::unknown : Effect::none});
}

// A client that waits until its write is there, or its time is up.
struct Waiter {
  ExchangePtr exchange;
  env::TimerId timer;
};

void put_and_wait(Context& context, ExchangePtr exchange, std::string command) {
  const auto waiter = std::make_shared<Waiter>();
  const TimePoint end = exchange->started + exchange->params.timeout;
  waiter->exchange = std::move(exchange);
  // The queue alone keeps it: should that drop it, the client is told so.
  waiter->timer =
      context.options.turns->at(end, context.life.guard([watched = std::weak_ptr<Waiter>(waiter)] {
        const auto there = watched.lock();
        if (const ExchangePtr late = there ? std::move(there->exchange) : nullptr)
          late->responder.answer(text_response(408, "queue wait timeout"));
      }));
  context.options.queue->put(
      std::move(command), [&context, waiter](const WriteQueue::Outcome& outcome) {
        context.options.turns->cancel(waiter->timer);
        if (const ExchangePtr asked = std::move(waiter->exchange))
          asked->responder.answer(queued_response(context, *asked, outcome.sequence, &outcome));
      });
}

void put(Context& context, ExchangePtr exchange, std::string command) {
  WriteQueue& queue = *context.options.queue;
  if (const auto why = queue.refuses(command.size())) {
    const TimePoint next = context.clock.now() + kFullPause();
    const bool patient = next < exchange->started + exchange->params.timeout;
    if (why->code != Errc::busy || !patient || exchange->client_left())
      return exchange->responder.answer(refusal_response(why->text));
    context.options.turns->at(next, context.life.guard([&context, exchange = std::move(exchange),
                                                        command = std::move(command)]() mutable {
      put(context, std::move(exchange), std::move(command));
    }));
    return;
  }
  if (exchange->params.wait) return put_and_wait(context, std::move(exchange), std::move(command));
  const std::uint64_t sequence = queue.put(std::move(command), nullptr);
  exchange->responder.answer(queued_response(context, *exchange, sequence, nullptr));
}

// What a leader says of another node's batch: the entry that did it, and the answer.
// Only the errors are sent, except for a load, whose client sees the counters.
std::string encode_reply(const node::Answer& answer, bool is_load) {
  Encoder out;
  out.u64(answer.raft_index.value);
  out.string(is_load ? sql::encode_answer(answer.result) : sql::encode_errors(answer.result));
  return out.take();
}

Result<node::Answer> decode_reply(std::string_view body) {
  Decoder in(body);
  const LogIndex index{in.u64()};
  const std::string_view answer = in.string();
  if (!in.complete()) return fail(Errc::corrupt, "malformed response from the leader");
  TRY_ASSIGN(auto result, sql::decode_answer(answer));
  result.key_taken = result.error == sql::kKeyTakenError;
  return node::Answer{std::move(result), index};
}

Result<node::Answer> answer_of(const Result<wire::ForwardReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  if (reply->not_leader) return fail(Errc::not_leader, std::string(kLeaderNotFound));
  if (reply->status == 200) return decode_reply(reply->body);
  std::string text = reply->body;
  while (text.ends_with('\n')) text.pop_back();
  const WriteOutcome outcome = outcome_in(reply->status, reply->headers, text);
  if (reply->status == kBatchStopped)
    return std::unexpected(
        Error{.code = Errc::invalid, .text = std::move(text), .reason = outcome.reason});
  if (text.empty()) text = "the leader responded with HTTP status " + std::to_string(reply->status);
  const bool has_run = find_header(reply->headers, kOutcomeHeader) != nullptr
                           ? find_header(reply->headers, kHasRunHeader) != nullptr
                           : says_failed_in_execution(text);
  return std::unexpected(Error{.code = outcome.effect == Effect::none ? Errc::busy : Errc::unknown,
                               .text = std::move(text),
                               .failed_in_execution = has_run,
                               .reason = outcome.reason});
}

Response failed_batch_response(const Error& error) {
  const unsigned status = error.code == Errc::invalid ? kBatchStopped : 503;
  Response response = with_outcome(text_response(status, error.text), outcome_of_write(error));
  if (error.failed_in_execution) response.headers.emplace_back(kHasRunHeader, "");
  return response;
}

// What its clients needed. Nothing: it is no batch, which is stamped in place and may come twice.
std::optional<Permission> permission_for(std::string_view body) {
  const auto command = wire::decode_command(body);
  if (!command) return std::nullopt;
  if (command->kind == wire::CommandKind::stage && wire::staged_step(*command))
    return Permission::load;
  if (command->kind == wire::CommandKind::execute && wire::is_numbered(command->key) &&
      body.size() <= kCommandBytesMax + wire::kKeyBytesMax + sizeof(std::uint32_t))
    return Permission::execute;
  return std::nullopt;
}

// A node without users has let in everybody.
bool is_authorized(const Context& context, const Request& batch, Permission needed) {
  const Access* const access = context.options.access;
  return access == nullptr || access->may({.all = needed}, {}) ||
         std::ranges::find(batch.headers, kJudgedHeader, &Headers::value_type::first) !=
             batch.headers.end();
}

void write_batch(Context& context, ExchangePtr exchange, std::string command) {
  auto client = exchange->request.demand;
  const bool is_load = wire::is_of_kind(command, wire::CommandKind::stage);
  context.node.write(
      std::move(command),
      context.life.guard(
          [&context, is_load, exchange = std::move(exchange)](Result<node::Answer> answer) mutable {
            if (!answer) return exchange->responder.answer(failed_batch_response(answer.error()));
            const bool is_long = sql::is_long(answer->result);
            work_then(
                context, is_long,
                [is_load, whole = std::move(*answer)] { return encode_reply(whole, is_load); },
                [asked = std::move(exchange)](std::string body) {
                  Response response = empty_response(200);
                  response.body = std::move(body);
                  asked->responder.answer(std::move(response));
                });
          }),
      std::move(client));
}

void write_in_order(Context& context, ExchangePtr exchange, std::string command) {
  constexpr Tunable<Duration> kOvertakenWait{"upload_reorder_wait", milliseconds(200)};
  const auto piece = wire::piece_in(command);
  if (!piece) return write_batch(context, std::move(exchange), std::move(command));
  const PieceOrder::Place place{std::string(piece->load), piece->offset,
                                piece->offset + piece->bytes};
  auto propose = [&context, asked = std::move(exchange), bytes = std::move(command)]() mutable {
    write_batch(context, std::move(asked), std::move(bytes));
  };
  if (context.piece_order.pass(place, std::move(propose))) return;
  context.options.turns->at(
      context.clock.now() + kOvertakenWait(),
      context.life.guard([&context, place] { context.piece_order.give_up(place); }));
}

void serve_batch(Context& context, ExchangePtr exchange) {
  if (!context.leads()) return exchange->responder.answer(empty_response(kMisdirected));
  const auto command = std::make_shared<std::string>(std::move(exchange->request.body));
  // Short ones, too: the last piece of a file is not to overtake the others.
  work_then(
      context, true,
      [command] {
        command->reserve(command->size() + wire::kSeedTrailerSize);  // See stamp_command().
        return permission_for(*command);
      },
      [&context, command, asked = std::move(exchange)](std::optional<Permission> needed) mutable {
        if (!needed)
          return asked->responder.answer(text_response(400, "malformed batch of queued writes"));
        if (!is_authorized(context, asked->request, *needed))
          return asked->responder.answer(
              text_response(401,
                            "not authorized: the leader requires authentication, but the "
                            "forwarding node was started without -auth"));
        if (*needed == Permission::load)
          return write_in_order(context, std::move(asked), std::move(*command));
        write_batch(context, std::move(asked), std::move(*command));
      });
}

std::string failures_json(const std::vector<WriteQueue::Outcome>& all) {
  std::vector<std::string> failures;
  for (const WriteQueue::Outcome& each : all)
    failures.push_back(JsonObject()
                           .number("sequence_number", each.sequence)
                           .number("raft_index", each.raft_index.value)
                           .number("errors", each.errors)
                           .text("first_error", each.first_error)
                           .print());
  return json_array(failures);
}

JsonObject queue_object(const WriteQueue& queue) {
  const WriteQueue::Options& options = queue.options();
  const WriteQueue::Status& status = queue.status();
  JsonObject json;
  json.number("batch_size", options.batch_size)
      .number("batches", status.batches)
      .number("bytes", status.bytes)
      .number("bytes_max", options.bytes_max)
      .number("failed", status.failed)
      .number("max_size", options.capacity)
      .number("retries", status.retries)
      .number("sequence_number", status.last_sequence)
      .number("size", status.requests)
      .text("timeout", to_string(options.timeout))
      .boolean("transaction", options.transaction)
      .text("waits_for", status.waits_for)
      .number("written", status.written);
  return json;
}

}  // namespace

void queue_write(Context& context, ExchangePtr exchange, Result<std::string> command) {
  // Who waits without a statement waits for what came before.
  const bool asks_nothing = !command && command.error().text == kNoStatements;
  if (asks_nothing && exchange->params.wait) command = single_statement("", {});
  if (auto refusal = refusal_of(command)) return exchange->responder.answer(std::move(*refusal));
  const bool has_leader = context.leads() || context.node.core().leader();
  if (!has_leader && !exchange->params.no_leader) return await_leader(context, std::move(exchange));
  put(context, std::move(exchange), std::move(*command));
}

void serve_queue(Context& context, ExchangePtr exchange) {
  const bool reads = exchange->request.method == "GET";
  if (!reads && exchange->forwarded) return serve_batch(context, std::move(exchange));
  if (!reads) {
    Response response = json_response({});
    response.status = 405;
    response.headers.emplace_back("Allow", "GET");
    return exchange->responder.answer(std::move(response));
  }
  if (context.options.queue == nullptr)
    return exchange->responder.answer(not_implemented("queued writes"));
  const WriteQueue& queue = *context.options.queue;
  auto render = [json = queue_object(queue), pretty = exchange->params.render.pretty,
                 all = std::vector(queue.failures().begin(), queue.failures().end())]() mutable {
    std::string text = json.raw("failures", failures_json(all)).print();
    return pretty ? indent_json(text) : text;
  };
  work_then(context, queue.failures().size() > kFewFailures, std::move(render),
            [asked = std::move(exchange)](std::string text) {
              asked->responder.answer(json_response(std::move(text)));
            });
}

void carry_out(Context& context, std::string command, node::AnswerFn done,
               std::shared_ptr<sql::Demand> client) {
  if (context.leads())
    return context.node.write(std::move(command), std::move(done), std::move(client));
  const Duration wait =
      kReportsAwaited * node::kReportInterval() + milliseconds(command.size() / kSlowestBytesPerMs);
  wire::Forward request;
  request.method = "POST";
  request.target = "/db/queue";
  if (context.options.access != nullptr) request.headers.emplace_back(kJudgedHeader, "1");
  request.body = std::move(command);
  context.node.forward(
      std::move(request), wait,
      context.life.guard(
          [&context, done = std::move(done)](Result<wire::ForwardReply> reply) mutable {
            const bool is_long = reply && reply->body.size() >= kLongReply();
            work_then(
                context, is_long, [whole = std::move(reply)] { return answer_of(whole); },
                std::move(done));
          }),
      std::move(client), node::ForwardLimit::silence);
}

void take_batches(Context& context, WriteQueue& queue) {
  queue.attach(
      context.clock, *context.options.turns,
      [&context](std::string command, node::AnswerFn done) {
        carry_out(context, std::move(command), std::move(done));
      },
      [&context](env::Task work, env::Task done) {
        context.node.aside(std::move(work), std::move(done));
      },
      [&context] { return context.node.core().commit(); }, context.options.log);
}

std::string queue_json(const WriteQueue& queue) {
  return queue_object(queue).print();
}

}  // namespace lockstep::api
