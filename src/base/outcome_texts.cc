#include "base/outcome_texts.h"

#include <array>

namespace lockstep {
namespace {

// An error can quote a user's text, such as that of RAISE(). So only the beginning of an error can
// show that its request has had no effect.
struct OutcomeText {
  std::string_view prefix;
  Effect effect = Effect::none;
  Reason reason = Reason::none;
  std::string_view part = {};  // The text must also contain this.
};

// The first row that matches decides.
constexpr auto kOutcomeTexts = std::to_array<OutcomeText>({
    {"transaction left open by the request", Effect::executed, Reason::left_open},
    {"the request was executed", Effect::executed},
    {"this request was carried out before", Effect::executed},
    {"statement ", Effect::executed, Reason::none, " of the request failed ("},
    {"the Idempotency-Key may have expired", Effect::unknown, Reason::key_expired},
    {"", Effect::unknown, Reason::none, "may or may not"},
    {"the write was cancelled by an operator", Effect::none, Reason::by_operator},
    {"execute timeout", Effect::none, Reason::limit},
    {"disk is full", Effect::none, Reason::limit},
    {"the disk is full", Effect::none, Reason::limit},
    {"database or disk is full", Effect::none, Reason::limit},
    {"out of memory", Effect::none, Reason::limit},
    {"no space left on the leader's disk", Effect::none, Reason::limit},
    {"leader not found"},
    {"not leader"},
    {"not single-node"},
    {"store not open"},
    {"store not ready"},
    {"stale read"},
    {"server busy"},
    {"too many "},
    {"leadership is being transferred"},
    {"leadership transfer in progress"},
    {"leadership lost before the write was committed"},
    {"the leader is restoring a backup"},
    {"the leader could not start the write"},
    {"the node is shutting down"},
    {"this node is shutting down"},
    {"the write queue is full"},
    {"the WAL is full"},
    {"the write was rolled back"},
    {"the first write after an upgrade"},
    {"the upload was lost"},
    {"the client sent no data"},
    {"the leader accepted no chunk"},
    {"dropped a write that had lain unread"},
    {"timeout waiting for min_index"},
    {"cannot load the file: "},
    {"disallowed pragma"},
    {"FOREIGN KEY constraint failed"},
    {"node ", Effect::none, Reason::none, " is out of service"},
});

struct StreamText {
  std::string_view part;
  Reason reason;
};

constexpr auto kStreamTexts = std::to_array<StreamText>({
    {"the Idempotency-Key may have expired", Reason::key_expired},
    {"by an operator", Reason::by_operator},
    {"was idle for", Reason::idle},
    {"disk is full", Reason::limit},
    {"execute timeout", Reason::limit},
    {"out of memory", Reason::limit},
});

}  // namespace

std::optional<WriteOutcome> outcome_of_text(std::string_view text) {
  for (const OutcomeText& row : kOutcomeTexts)
    if (text.starts_with(row.prefix) && text.contains(row.part))
      return WriteOutcome{row.effect, row.reason};
  return std::nullopt;
}

WriteOutcome outcome_of_unmarked(unsigned status, std::string_view text) {
  if (status == 413) return {Effect::none, Reason::too_large};
  if ((status >= 300 && status < 500 && status != 408) || status == 501) return {Effect::none};
  if (status != 200 && status != 500 && status != 503) return {Effect::unknown};
  return outcome_of_text(text).value_or(WriteOutcome{Effect::unknown});
}

Reason reason_of_stream_text(std::string_view text) {
  for (const StreamText& row : kStreamTexts)
    if (text.contains(row.part)) return row.reason;
  return Reason::none;
}

bool says_failed_in_execution(std::string_view text) {
  return text.ends_with(kFailedInExecution);
}

bool lacks_room_for_key(std::string_view text) {
  return text.starts_with("database or disk is full") && text.contains("no room to remember the");
}

}  // namespace lockstep
