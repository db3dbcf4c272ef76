#include "api/request/long_answers.h"

#include "api/request/aside.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/text/go_format.h"
#include "base/instruments.h"
#include "base/no_memory.h"
#include "sql/long_result.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kAppliedHeader = "x-lockstep-applied";
constexpr std::string_view kEntryHeader = "x-lockstep-entry";
constexpr Tunable<std::uint64_t> kCountedFrom{"response_metered_bytes", 256u << 10};
constexpr char kNoMemory[] = "the results do not fit in the memory budget (-max-memory)";
constexpr char kTooLong[] = "the results are too large to send";

// For a client that gets no results. A transaction ends with its failure, so the last statement is
// looked at however many they are.
std::string what_came_of(const sql::CommandResult& result, bool is_transaction) {
  constexpr std::size_t kLookedAt = 20'000;
  const auto& all = result.statements;
  for (std::size_t i = 0; i < all.size();
       i = i == kLookedAt ? std::max(i + 1, all.size() - 1) : i + 1)
    if (const auto* error = std::get_if<sql::SqlError>(&all[i].outcome))
      return "statement " + std::to_string(i + 1) + " of the request failed (" +
             error->text.substr(0, kErrorTextBytesMax) +
             (is_transaction ? "), so the transaction was rolled back, and "
                             : "), the other statements were executed, and ");
  return all.size() <= kLookedAt
             ? "the request was executed, but "
             : "the request was executed (some statements may have failed), but ";
}

// An answer on its way through lanes.
struct Aside {
  Aside(const Exchange& exchange, node::Answer&& given)
      : answer(std::move(given)),
        envelope{.result = &answer.result,
                 .error = {},
                 .time = exchange.context.clock.now() - exchange.started,
                 .raft_index = exchange.read_at ? exchange.read_at->entry : answer.raft_index},
        options(render_options_of(exchange)),
        outcome(what_came_of(answer.result, exchange.params.transaction)) {}

  // What `render` makes of it. Millions of values take their time to go, too.
  template <class Render>
  Result<std::string> use_up(Render render) {
    Result<std::string> body;
    if (!if_there_is_memory([&] { body = render(); })) body = fail(Errc::busy, kNoMemory);
    answer = {};
    return body;
  }

  node::Answer answer;
  const Envelope envelope;  // around that
  const RenderOptions options;
  const std::string outcome;
};

// For a read.
Response response_of(const Context& context, const Exchange& exchange, Result<std::string> body) {
  if (!body) {
    Response response = with_outcome(text_response(500, body.error().text), {Effect::none});
    response.is_broken = true;
    return response;
  }
  return results_response(context, exchange, std::move(*body));
}

// Of results that are held whole.
void answer_with(Exchange& exchange, const Aside& aside, Result<std::string> body) {
  if (body)
    return exchange.responder.answer(
        results_response(exchange.context, exchange, std::move(*body)));
  const Errc code = body.error().code;
  const std::string why = code == Errc::busy      ? kNoMemory
                          : code == Errc::refused ? kTooLong
                                                  : "a result value cannot be encoded as JSON";
  exchange.responder.answer(error_envelope(exchange.context, exchange, aside.outcome + why,
                                           {exchange.is_write ? Effect::executed : Effect::none}));
}

void answer_without_rows(Exchange& exchange, Aside& aside, Error why) {
  exchange.context.node.discard(std::move(aside.answer.result));
  answer_with(exchange, aside, std::unexpected(std::move(why)));
}

// Nothing: there is no room. Few bytes are not counted, and neither is anything without a budget.
std::optional<std::shared_ptr<void>> room_for(const Context& context, std::uint64_t bytes) {
  if (bytes < kCountedFrom() || !context.options.take_memory) return nullptr;
  auto memory = context.options.take_memory(bytes, MemoryFor::answer);
  return memory ? std::optional(std::move(memory)) : std::nullopt;
}

// `for_rows`: the room that they have.
void render_results(ExchangePtr exchange, std::shared_ptr<Aside> aside, std::size_t length,
                    std::shared_ptr<void> for_rows) {
  Context& context = exchange->context;
  auto for_body = room_for(context, length);
  if (!for_body) return answer_without_rows(*exchange, *aside, {Errc::busy, kNoMemory});
  work_then(
      context, true,
      [aside, length] {
        return aside->use_up([&] { return render(aside->envelope, aside->options, length); });
      },
      [aside, exchange = std::move(exchange),
       memory =
           std::pair(std::move(for_rows), std::move(*for_body))](Result<std::string> body) mutable {
        memory = {};  // From here on the connection counts it.
        answer_with(*exchange, *aside, std::move(body));
      });
}

}  // namespace

void answer_long_read(Context& context, ExchangePtr exchange, node::Answer answer,
                      std::shared_ptr<JsonStream> stream) {
  if (stream->is_too_long()) {
    Response response = empty_response(kReadItYourself);
    response.headers.emplace_back(kAppliedHeader, to_string(context.node.applied()));
    response.headers.emplace_back(kEntryHeader, to_string(answer.raft_index));
    return exchange->responder.answer(std::move(response));
  }
  const auto aside = std::make_shared<Aside>(*exchange, std::move(answer));
  work_then(
      context, !stream->is_short(),
      [aside, stream] { return aside->use_up([&] { return stream->finish(aside->envelope); }); },
      [&context, stream, exchange = std::move(exchange)](Result<std::string> body) mutable {
        // The client sees only a closed connection, so the log is the one place for the cause.
        if (!body && stream->has_sent() && !exchange->client_left() &&
            context.options.log != nullptr)
          context.options.log->write(
              LogLevel::warning, "http",
              "a large response was cut off: " + body.error().text.substr(0, kErrorTextBytesMax));
        exchange->responder.answer(response_of(context, *exchange, std::move(body)));
      });
}

// Names that repeat, arrays for blobs and indentation make anything of the rows' length. So that of
// the body is found out first, and both count among what clients hold.
void answer_results(Context& context, ExchangePtr exchange, node::Answer&& answer) {
  std::string& error = answer.result.error;
  error.resize(std::min(error.size(), kErrorTextBytesMax));
  if (!error.empty() || !sql::is_long(answer.result))
    return exchange->responder.answer(results_response(context, *exchange, answer));
  auto for_rows = room_for(context, sql::bytes_of_rows(answer.result));
  const auto aside = std::make_shared<Aside>(*exchange, std::move(answer));
  if (!for_rows) return answer_without_rows(*exchange, *aside, {Errc::busy, kNoMemory});
  work_then(
      context, true,
      [aside] {
        Result<std::size_t> length;
        if (!if_there_is_memory([&] { length = rendered_length(aside->envelope, aside->options); }))
          length = fail(Errc::busy, kNoMemory);
        return length;
      },
      [aside, exchange = std::move(exchange),
       for_rows = std::move(*for_rows)](Result<std::size_t> length) mutable {
        if (!length) return answer_without_rows(*exchange, *aside, std::move(length).error());
        render_results(std::move(exchange), aside, *length, std::move(for_rows));
      });
}

std::optional<ReadAt> read_at(const Headers& headers) {
  std::optional<std::int64_t> applied;
  std::optional<std::int64_t> entry;
  for (const auto& [name, value] : headers) {
    if (name == kAppliedHeader) applied = parse_integer(value);
    if (name == kEntryHeader) entry = parse_integer(value);
  }
  if (!applied || !entry) return std::nullopt;
  return ReadAt{.applied = {static_cast<std::uint64_t>(*applied)},
                .entry = {static_cast<std::uint64_t>(*entry)}};
}

}  // namespace lockstep::api
