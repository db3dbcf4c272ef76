#include "api/long_answers.h"

#include "api/go_format.h"
#include "api/replies.h"
#include "sql/long_result.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kAppliedHeader = "x-lockstep-applied";
constexpr std::string_view kEntryHeader = "x-lockstep-entry";
constexpr std::uint64_t kCountedFrom = 256u << 10;

// An answer on its way through a lane.
struct Aside {
  node::Answer answer;
  Envelope envelope{};  // around that
  RenderOptions options{};
  std::shared_ptr<JsonStream> stream = nullptr;  // of a read; else it is held whole
  Result<std::string> body{};

  void render_body() {
    body = stream ? stream->finish(envelope) : render(envelope, options);
    answer = {};  // Millions of values take their time to go, too.
  }
};

Response response_of(const Context& context, const Exchange& exchange, Result<std::string> body) {
  if (!body) {
    Response response = text_response(500, body.error().text);
    response.is_broken = true;
    return response;
  }
  return results_response(context, exchange, std::move(*body));
}

// Calls next(exchange, body), rendered where nobody waits for it.
template <class Next>
void render_aside(Context& context, ExchangePtr exchange, node::Answer answer,
                  std::shared_ptr<JsonStream> stream, Next next) {
  const auto aside = std::make_shared<Aside>(
      Aside{.answer = std::move(answer), .options = exchange->params.render});
  aside->stream = std::move(stream);
  aside->envelope = {
      .result = &aside->answer.result,
      .error = {},
      .time = context.clock.now() - exchange->started,
      .raft_index = exchange->read_at ? exchange->read_at->entry : aside->answer.raft_index};
  context.node.aside(
      [aside] { aside->render_body(); },
      context.life.guard([aside, exchange = std::move(exchange), next = std::move(next)]() mutable {
        next(std::move(exchange), std::move(aside->body));
      }));
}

void answer_without_rows(Context& context, Exchange& exchange, node::Answer answer) {
  context.node.aside([gone = std::move(answer)]() mutable { gone = {}; }, [] {});
  exchange.responder.answer(results_response(
      context, exchange, nullptr,
      "the request took effect, but there is no memory for what it returns (-max-memory)"));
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
  render_aside(context, std::move(exchange), std::move(answer), std::move(stream),
               [&context](ExchangePtr asked, Result<std::string> body) {
                 asked->responder.answer(response_of(context, *asked, std::move(body)));
               });
}

void answer_results(Context& context, ExchangePtr exchange, node::Answer&& answer) {
  if (!answer.result.error.empty() || !sql::is_long(answer.result))
    return exchange->responder.answer(results_response(context, *exchange, &answer, {}));
  // Rows that wait to be rendered count among what clients hold, with what they become.
  std::shared_ptr<void> memory;
  const std::uint64_t bytes = sql::bytes_of_rows(answer.result);
  if (bytes >= kCountedFrom && context.options.take_memory) {
    memory = context.options.take_memory(2 * bytes);
    if (!memory) return answer_without_rows(context, *exchange, std::move(answer));
  }
  render_aside(
      context, std::move(exchange), std::move(answer), nullptr,
      [&context, memory = std::move(memory)](ExchangePtr asked, Result<std::string> body) mutable {
        memory = nullptr;  // From here on the connection counts it.
        if (!body && body.error().code == Errc::refused)
          return asked->responder.answer(results_response(
              context, *asked, nullptr,
              "the request took effect, but what it returns is too long to be sent"));
        asked->responder.answer(response_of(context, *asked, std::move(body)));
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
