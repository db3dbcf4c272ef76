#include "api/hrana/repeated_response.h"

#include <span>
#include <string>
#include <utility>

#include "api/hrana/commit_analysis.h"
#include "api/hrana/response_body.h"
#include "api/hrana/results.h"
#include "api/request/client_options.h"
#include "base/bugs.h"
#include "sql/idempotency/stored_outcomes.h"

namespace lockstep::api::hrana {
namespace {

// Returns nullopt for a step that was skipped.
std::optional<Rendered> render_stored(const sql::StoredOutcomes& stored, std::size_t step,
                                      const ResultFormat& format, const ClientOptions& options) {
  if (step < stored.earlier_statements) return render_result({}, format).value();
  if (step - stored.earlier_statements >= stored.outcomes.size()) return std::nullopt;
  const sql::StatementOutcome& outcome = stored.outcomes[step - stored.earlier_statements];
  if (const auto* const error = std::get_if<sql::SqlError>(&outcome.result.outcome))
    return Rendered(std::unexpected(
        failure_of({node::StreamError::Kind::sql, error->text, error->code}, options)));
  return render_result(outcome, format).value();
}

// The chain has used the writer, and has left no transaction open.
ResponseBody render_chain(const Pipeline& pipeline, const ClientOptions& options,
                          const sql::StoredOutcomes& stored,
                          const std::optional<sql::StreamState>& state) {
  ResponseBody body(pipeline.endpoint);
  const Operation& first = pipeline.operations.front();
  const bool is_batch = first.kind == Operation::Kind::batch;
  if (is_batch) body.begin_batch();
  for (std::size_t i = 0; i < first.steps.size(); ++i) {
    ResultFormat format{
        .wants_rows = first.steps[i].wants_rows,
        .updates_or_deletes = first.steps[i].updates_or_deletes(),
        .has_exact_text = options.bytes && !LOCKSTEP_BUG(stored_response_lacks_bytes),
        .is_plain = pipeline.endpoint == Endpoint::root};
    if (pipeline.endpoint == Endpoint::cursor) format.cursor_step = i;
    std::optional<Rendered> result = render_stored(stored, i, format, options);
    is_batch ? body.add_step(std::move(result)) : body.add(first.kind, std::move(result).value());
  }
  if (is_batch) body.end_batch();
  for (const Operation& operation : std::span(pipeline.operations).subspan(1)) {
    if (operation.kind == Operation::Kind::get_autocommit)
      body.add_autocommit(true, options.writer ? std::optional(true) : std::nullopt,
                          options.c_api && state ? &*state : nullptr);
    else
      body.add(operation.kind, "");
  }
  return body;
}

// After a failed statement, a request that has stored its response may have left its client in a
// transaction. A quote inside a JSON string is escaped, so this finds only the member of an error.
bool can_resume(const Pipeline& pipeline, const std::optional<Baton>& baton,
                const node::StoredResponse& stored) {
  const bool has_objects =
      pipeline.uses_stored_sql || (baton && baton->owner && baton->owner->has_objects);
  return stored.state && !has_objects && !pipeline.closes() &&
         (sql::are_outcomes(stored.bytes) || !stored.bytes.contains(R"("code":")"));
}

Response with_results(std::string head, const Pipeline& pipeline, const ClientOptions& options,
                      const node::StoredResponse& stored) {
  if (!sql::are_outcomes(stored.bytes)) return finished_response(std::move(head) + stored.bytes);
  // Only a loaded file can have outcomes that do not fit the request.
  const Result<sql::StoredOutcomes> outcomes = sql::decode_outcomes(stored.bytes);
  if (!outcomes ||
      outcomes->earlier_statements + outcomes->outcomes.size() > chain_length(pipeline))
    return error_response(failure(kAlreadyCommitted,
                                  "this request was carried out before, but its stored results "
                                  "cannot be read; treat it as a success"));
  return finished_response(
      render_chain(pipeline, options, *outcomes, stored.state).take(std::move(head)));
}

}  // namespace

Response repeated_response(Sessions& sessions, const Exchange& exchange, const Pipeline& pipeline,
                           const std::optional<Baton>& baton, const node::StoredResponse& stored) {
  const ClientOptions options = client_options_of(exchange.request);
  std::optional<std::string> next;
  if (options.resume && can_resume(pipeline, baton, stored))
    next = sessions.issue({.state = stored.state.value()}, exchange.user);
  Response response =
      with_results(response_head(pipeline.endpoint, next), pipeline, options, stored);
  if (next || !LOCKSTEP_BUG(bare_replay_unmarked))
    response.headers.emplace_back("X-Lockstep-Replayed", "true");
  return response;
}

}  // namespace lockstep::api::hrana
