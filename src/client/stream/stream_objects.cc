// The part of Stream that follows the connection's TEMP objects, and reports their loss.
#include <utility>

#include "client/stream/stream.h"

namespace lockstep::client {
namespace {

constexpr char kAnyObjectQuery[] =
    "SELECT 1 FROM sqlite_temp_master WHERE name NOT GLOB 'sqlite_*' UNION "
    "SELECT 1 FROM pragma_database_list WHERE name NOT IN ('main', 'temp')";

}  // namespace

// Returns nothing if the statement may be sent. After a loss that the caller has yet to be told of,
// it fails for that reason.
std::optional<Outcome> Stream::guard_lost_objects(const Statement& statement,
                                                  const CallOptions& options) {
  if (objects_ == Objects::lost) return std::nullopt;
  return temp_objects_.intercept(statement, [&](const Statement& query, bool& has_row) {
    const Receiver receiver = [&](StatementResult&& result) { has_row = result.rows.width() != 0; };
    Batch batch{{&query, 1}, receiver};
    return run_batch(batch, options);
  });
}

// If no transaction is open after the statements, `commits` says whether their effects last.
void Stream::note_objects(std::span<const Statement> succeeded, bool commits) {
  for (const Statement& each : succeeded) temp_objects_.note_success(each);
  if (state() != State::open) commits ? temp_objects_.commit() : temp_objects_.roll_back();
}

void Stream::report_lost_objects(Outcome& outcome) {
  if (objects_ != Objects::lost) return;
  objects_ = Objects::none;
  temp_objects_.note_loss();
  outcome.has_lost_objects = true;
  outcome.message +=
      ". The connection lost its TEMP objects and attached databases; create them again";
}

// A connection that has dropped its last TEMP object can fail over again.
bool Stream::has_dropped_all_objects(const CallOptions& options) {
  if (!std::exchange(may_have_dropped_objects_, false) || !holds_objects()) return false;
  bool has_none = false;
  const Outcome asked = run(
      Statement(kAnyObjectQuery),
      [&](StatementResult&& result) { has_none = result.rows.width() == 0; }, options);
  if (asked.has_lost_objects) objects_ = Objects::lost;
  return has_none;
}

}  // namespace lockstep::client
