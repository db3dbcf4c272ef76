// Hrana request bodies: any bytes give a valid pipeline or an error in valid JSON. The arguments of
// each statement are echoed as a row, and the response must be valid JSON too.
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "api/hrana/commit_analysis.h"
#include "api/hrana/json_tree.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/response_body.h"
#include "api/hrana/results.h"
#include "api/hrana/sessions.h"
#include "base/check.h"

namespace hrana = lockstep::api::hrana;
namespace sql = lockstep::sql;
namespace wire = lockstep::wire;

namespace {

struct ToCell {
  sql::Cell operator()(std::string_view text) const { return std::string(text); }
  sql::Cell operator()(wire::BlobBytes blob) const { return sql::Bytes{std::string(blob.bytes)}; }
  sql::Cell operator()(auto value) const { return value; }
};

std::string echo(const hrana::Step& step, hrana::ResultFormat format) {
  CHECK(step.stored.id.has_value() == (step.stored.text != nullptr));
  const std::string bytes =
      step.stored.id ? hrana::with_sql(step.command, *step.stored.text) : step.command;
  const auto command = wire::decode_command(bytes);
  CHECK(command && command->statements.size() == 1);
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
    hrana::ResultFormat format;
    if (endpoint == hrana::Endpoint::cursor) format.cursor_step = outcomes.size();
    const bool runs = step.condition.holds(outcomes, outcomes.size() % 2 == 0);
    body.add_step(runs ? std::optional<hrana::Rendered>(echo(step, format)) : std::nullopt);
    outcomes.push_back(runs ? hrana::StepOutcome::ok : hrana::StepOutcome::skipped);
  }
  body.end_batch();
}

std::string response_to(std::string_view request, hrana::Endpoint endpoint) {
  auto pipeline = hrana::parse_pipeline(request, endpoint);
  if (!pipeline) return hrana::error_response(pipeline.error()).body;
  CHECK(hrana::may_commit(*pipeline, false) || !hrana::may_commit(*pipeline, true));
  hrana::Sessions sessions([] { return 0; });
  sessions.add(1, "");
  if (const auto resolved = sessions.resolve_stored_sql(1, *pipeline); !resolved)
    return hrana::error_response(resolved.error()).body;
  hrana::ResponseBody body(endpoint);
  for (const hrana::Operation& operation : pipeline->operations) {
    if (operation.kind == hrana::Operation::Kind::batch)
      echo_batch(operation, endpoint, body);
    else
      body.add(operation.kind, operation.steps.empty() ? "" : echo(operation.steps.front(), {}));
  }
  return body.take(hrana::response_head(endpoint, sessions.issue_baton(1, false)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view request(reinterpret_cast<const char*>(data), size);
  for (const hrana::Endpoint endpoint : {hrana::Endpoint::pipeline, hrana::Endpoint::cursor}) {
    const std::string response = response_to(request, endpoint);
    for (const auto line : std::views::split(response, '\n'))
      CHECK(line.empty() || hrana::JsonTree::parse(std::string_view(line)).has_value());
  }
  return 0;
}
