// ResultStream: takes what a query answers while it still answers, where that is long: neither all
// of it nor the client's slowness is anybody else's burden.
#pragma once

#include "sql/result.h"

namespace lockstep::sql {

struct StatementOutcome;

class ResultStream {
 public:
  virtual ~ResultStream() = default;
  // The reader's lane, or a turn while no lane has the query. It begins, maybe anew: whatever was
  // taken before, and not sent, is nothing.
  virtual void begin() = 0;
  // The reader's worker passes the next results. If `goes_on`, the last one has rows that continue
  // in the next part, or end there with an error. The stream buffers them or, if `may_send`, sends
  // them, which may block (api::Outlet). It returns false if the query should end.
  virtual bool take(const CommandResult& part, bool goes_on, bool may_send) = 0;
  // The reader's lane. Bytes of what it has made of all that it keeps, which may be many times
  // those that it took.
  [[nodiscard]] virtual std::uint64_t kept_bytes() const { return 0; }
  // If not, the reader holds the whole result, and never calls take().
  [[nodiscard]] virtual bool takes_parts() const { return true; }
  // The reader's worker offers what a finished query, or a statement of a stream, has not passed to
  // take(). The stream may render rows and remove them, which spares the event loop that work.
  virtual void offer_rest(CommandResult& /*rest*/) {}
  virtual void offer_outcome(StatementOutcome& /*outcome*/) {}
  // Any lane, any turn. Nobody wants more, from now on.
  virtual void end() = 0;
};

}  // namespace lockstep::sql
