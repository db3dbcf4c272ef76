#include "client/answer_outcome.h"

#include "base/outcome_texts.h"

namespace lockstep::client {

WriteOutcome outcome_of(const Answer& answer, std::string_view top_level_error) {
  const std::string* const effect = answer.header("x-lockstep-outcome");
  if (effect == nullptr)
    return outcome_of_unmarked(answer.status, answer.status == 200 ? top_level_error : answer.body);
  const std::string* const reason = answer.header("x-lockstep-reason");
  return {effect_named(*effect), reason != nullptr ? reason_named(*reason) : Reason::none};
}

}  // namespace lockstep::client
