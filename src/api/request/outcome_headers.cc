#include "api/request/outcome_headers.h"

#include <string>
#include <utility>

#include "api/request/client_options.h"
#include "api/request/replies.h"
#include "base/bugs.h"
#include "base/outcome_texts.h"

namespace lockstep::api {

Response with_outcome(Response response, WriteOutcome outcome) {
  if (outcome.effect == Effect::unknown && LOCKSTEP_BUG(unknown_outcome_marked_none))
    outcome.effect = Effect::none;
  response.headers.emplace_back(kOutcomeHeader, name_of(outcome.effect));
  if (outcome.reason != Reason::none)
    response.headers.emplace_back(kReasonHeader, name_of(outcome.reason));
  return response;
}

Response refusal_response(std::string_view text, Reason reason) {
  return with_outcome(text_response(503, text), {Effect::none, reason});
}

WriteOutcome outcome_in(unsigned status, const Headers& headers, std::string_view body) {
  const std::string* const effect = find_header(headers, kOutcomeHeader);
  if (effect == nullptr) return outcome_of_unmarked(status, body);
  const std::string* const reason = find_header(headers, kReasonHeader);
  return {effect_named(*effect), reason != nullptr ? reason_named(*reason) : Reason::none};
}

void complete_outcome(Response& response) {
  if (response.status < 400 || find_header(response.headers, kOutcomeHeader) != nullptr) return;
  const WriteOutcome outcome = outcome_of_unmarked(response.status, response.body);
  response = with_outcome(std::move(response), outcome);
}

void expose_outcome(Response& response) {
  if (find_header(response.headers, kOutcomeHeader) != nullptr)
    response.headers.emplace_back("Access-Control-Expose-Headers",
                                  std::string(kOutcomeHeader) + ", " + kReasonHeader);
}

}  // namespace lockstep::api
