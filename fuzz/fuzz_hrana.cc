// Hrana request bodies: any bytes give a valid pipeline or an error in valid JSON. The arguments of
// each statement are echoed as a row, and the response must be valid JSON too. The same bytes
// also serve as the fields of a baton, whose stream is then lost, and as a ticket and a stamp.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "api/hrana/baton.h"
#include "api/hrana/commit_analysis.h"
#include "api/hrana/json_tree.h"
#include "api/hrana/look_ahead.h"
#include "api/hrana/lost_stream.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/response_body.h"
#include "api/hrana/results.h"
#include "api/hrana/sessions.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "node/stream/ticket.h"
#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace hrana = lockstep::api::hrana;
namespace node = lockstep::node;
namespace sql = lockstep::sql;
namespace wire = lockstep::wire;

namespace {

struct ToCell {
  sql::Cell operator()(std::string_view text) const { return std::string(text); }
  sql::Cell operator()(wire::BlobBytes blob) const { return sql::Bytes{std::string(blob.bytes)}; }
  sql::Cell operator()(auto value) const { return value; }
};

std::string stamp_text(std::string_view command) {
  const std::optional<wire::Stamp> stamp = wire::stamp_of(command);
  return stamp ? node::encode_stamp(*stamp) : "";
}

// A text that is accepted may have leading zeros or capitals, so only its value must come back.
void check_ticket_and_stamp(std::string_view text) {
  const std::optional<node::Ticket> ticket = node::decode_ticket(text);
  if (ticket) CHECK(node::decode_ticket(node::encode_ticket(*ticket)) == ticket);
  const std::optional<wire::Stamp> stamp = node::decode_stamp(text);
  if (!stamp) return;
  const std::optional<wire::Stamp> again = node::decode_stamp(node::encode_stamp(*stamp));
  CHECK(!ticket && again && again->now.unix_ms == stamp->now.unix_ms);
  CHECK(again->seed.low == stamp->seed.low && again->seed.high == stamp->seed.high);
}

// The stamps that the client has sent, to be shown to it again.
hrana::ShownStamps stamps_in(const hrana::Pipeline& pipeline) {
  hrana::ShownStamps stamps;
  for (const hrana::Operation& operation : pipeline.operations)
    for (const hrana::Step& step : operation.steps)
      if (const std::optional<wire::Stamp> stamp = wire::stamp_of(step.command))
        stamps.emplace_back(stamps.size(), *stamp);
  return stamps;
}

std::string echo(const hrana::Step& step, hrana::ResultFormat format) {
  CHECK(step.stored.id.has_value() == (step.stored.text != nullptr));
  const std::string bytes =
      step.stored.id ? hrana::with_sql(step.command, *step.stored.text) : step.command;
  const auto command = wire::decode_command(bytes);
  CHECK(command && command->statements.size() == 1);
  CHECK(stamp_text(bytes) == stamp_text(step.command));
  std::vector<sql::Column> columns;
  sql::Rows rows;
  for (const wire::Parameter& parameter : command->statements.front().parameters) {
    columns.push_back({.name = std::string(parameter.name)});
    rows.cells.push_back(std::visit(ToCell{}, parameter.value));
  }
  rows.columns = sql::Columns(std::move(columns));
  format.wants_rows = step.wants_rows;
  return hrana::render_result({.result = {.outcome = std::move(rows)}}, format).value();
}

void echo_batch(const hrana::Operation& batch, hrana::Endpoint endpoint,
                hrana::ResponseBody& body) {
  std::vector<hrana::StepOutcome> outcomes;
  body.begin_batch();
  for (const hrana::Step& step : batch.steps) {
    hrana::ResultFormat format{.is_plain = endpoint == hrana::Endpoint::root};
    if (endpoint == hrana::Endpoint::cursor) format.cursor_step = outcomes.size();
    const bool runs = step.condition.holds(outcomes, outcomes.size() % 2 == 0);
    body.add_step(runs ? std::optional<hrana::Rendered>(echo(step, format)) : std::nullopt);
    outcomes.push_back(runs ? hrana::StepOutcome::ok : hrana::StepOutcome::skipped);
  }
  body.end_batch();
}

void check_lines(const std::string& response) {
  for (const auto line : std::views::split(response, '\n'))
    CHECK(line.empty() || hrana::JsonTree::parse(std::string_view(line)).has_value());
}

void check_refusal(const hrana::Pipeline& pipeline, const hrana::Baton& baton) {
  hrana::RefusedPipeline refused = hrana::refuse_pipeline(pipeline, baton, {.cause = "of a test"});
  CHECK(!refused.next || hrana::decode_baton(hrana::encode_baton(*refused.next, ""), ""));
  check_lines(refused.body.take(hrana::response_head(pipeline.endpoint, std::nullopt)));
}

// A fuzzer cannot guess the checksum, so it is added here.
void check_baton(char mark, std::string_view fields) {
  std::string text(1, mark);
  lockstep::Encoder bytes;
  bytes.bytes(fields);
  bytes.u64(lockstep::hash64(fields, lockstep::hash64("", lockstep::hash64(text))));
  lockstep::append_base64(text, bytes.view());
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  const auto baton = hrana::decode_baton(text, "");
  if (!baton) return;
  CHECK(!baton->state.has_connection && !hrana::decode_baton(text, "another user"));
  check_refusal({}, *baton);
}

void check_look_ahead(const hrana::Pipeline& pipeline) {
  if (pipeline.operations.empty()) return;
  std::vector<hrana::StepOutcome> outcomes;
  for (const std::string& command : hrana::Predictor().predict(
           pipeline, {.outcomes = outcomes}, {.statements_max = 64, .bytes_max = 4096}))
    CHECK(wire::decode_command(command).has_value());
  CHECK(outcomes.empty());
}

bool has_commit_word(const hrana::Pipeline& pipeline) {
  for (const hrana::Operation& operation : pipeline.operations) {
    for (const hrana::Step& step : operation.steps) {
      const std::string word =
          lockstep::sql::first_word(lockstep::wire::first_sql_of(step.command));
      if (word == "commit" || word == "end" || word == "release") return true;
    }
  }
  return false;
}

std::string response_to(std::string_view request, hrana::Endpoint endpoint, bool has_claims) {
  auto pipeline = hrana::parse_pipeline(request, endpoint, has_claims);
  if (!pipeline) return hrana::error_response(pipeline.error()).body;
  const hrana::ShownStamps stamps = stamps_in(*pipeline);
  CHECK((has_claims && endpoint == hrana::Endpoint::pipeline) ||
        (!pipeline->claim && stamps.empty()));
  // Only a statement that ends a transaction can commit inside one and not outside.
  CHECK(hrana::may_commit(*pipeline, false) || !hrana::may_commit(*pipeline, true) ||
        has_commit_word(*pipeline));
  const auto baton = hrana::decode_baton(pipeline->baton.value_or(""), "");
  check_refusal(*pipeline, baton.value_or(hrana::Baton{.in_transaction = true}));
  hrana::Sessions sessions([] { return 0; });
  sessions.add(1, "");
  if (const auto resolved = sessions.resolve_stored_sql(1, *pipeline); !resolved)
    return hrana::error_response(resolved.error()).body;
  check_look_ahead(*pipeline);
  hrana::ResponseBody body(endpoint);
  for (const hrana::Operation& operation : pipeline->operations) {
    if (operation.kind == hrana::Operation::Kind::batch)
      echo_batch(operation, endpoint, body);
    else
      body.add(operation.kind, operation.steps.empty() ? "" : echo(operation.steps.front(), {}));
  }
  std::string head = hrana::response_head(endpoint, sessions.issue({}, ""));
  hrana::append_claim_members(head, pipeline->claim, stamps);
  return body.take(head);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view request(reinterpret_cast<const char*>(data), size);
  for (const hrana::Endpoint endpoint :
       {hrana::Endpoint::pipeline, hrana::Endpoint::cursor, hrana::Endpoint::v1_execute,
        hrana::Endpoint::v1_batch, hrana::Endpoint::root})
    for (const bool has_claims : {false, true})
      check_lines(response_to(request, endpoint, has_claims));
  check_ticket_and_stamp(request);
  for (const char mark : {'a', 't'}) check_baton(mark, request);
  return 0;
}
