// What is known about a request that has failed as a whole, as values. Code decides by these, and
// never by an error's text. Responses carry them in two headers (docs/reference/http-api.md). Pure.
#pragma once

#include <string_view>

#include "base/result.h"

namespace lockstep {

enum class Effect : unsigned char {
  unknown,   // The request may have taken effect, or may still do so.
  none,      // This attempt has changed nothing, and never will.
  executed,  // The request has run, and whatever succeeded in it is committed.
};

enum class Reason : unsigned char {
  none,  // Nothing more is known.
  fault,
  by_operator,
  idle,
  limit,  // A time limit, a full disk or a lack of memory.
  key_expired,
  left_open,  // The request's SQL has left a transaction open, which was rolled back.
  too_large,  // Status 413.
};

struct WriteOutcome {
  Effect effect = Effect::unknown;
  Reason reason = Reason::none;
  friend bool operator==(const WriteOutcome&, const WriteOutcome&) = default;
};

// The values of the headers X-Lockstep-Outcome and X-Lockstep-Reason. Reason::none has the name "".
[[nodiscard]] std::string_view name_of(Effect effect);
[[nodiscard]] std::string_view name_of(Reason reason);
// A name of a later release gives Effect::unknown or Reason::none.
[[nodiscard]] Effect effect_named(std::string_view name);
[[nodiscard]] Reason reason_named(std::string_view name);

// For an error of Node::write(), or of forwarding a write.
[[nodiscard]] WriteOutcome outcome_of_write(const Error& error);

}  // namespace lockstep
