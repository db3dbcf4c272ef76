#include "sim/features/client/repeat_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/duration.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::real_client {
namespace {

constexpr Rule kRepeatRule{"transaction wrongly repeated or given up"};
constexpr std::string_view kStatementMember = R"("stmt":)";
// The client gives up a transaction that was idle for this long.
constexpr Duration kRepeatedAgeMax = seconds(60);

// Other errors may come from a lack of memory, time or space.
bool depends_only_on_data(std::string_view code) {
  constexpr auto kCodes = std::to_array<std::string_view>(
      {"SQLITE_CONSTRAINT", "SQLITE_ERROR", "SQLITE_MISMATCH", "SQLITE_RANGE", "SQLITE_READONLY"});
  return std::ranges::count(kCodes, code) > 0;
}

bool may_create_temp_object(std::string_view body) {
  return body.contains("CREATE TEMP") || body.contains("CREATE temporary") ||
         body.contains(" temp.");
}

}  // namespace

void RepeatOracle::begin_call(const client::Stream& stream, TimePoint last_success) {
  call_ = {.began = world_.now(),
           .earlier_success = last_success,
           .continues_transaction = stream.is_open_on_server()};
  call_.must_persist = !call_.continues_transaction && !stream.has_objects() &&
                       stream.state() != client::Stream::State::failed;
  call_.had_objects = stream.has_objects();
  transaction_.may_be_unrepeatable |= call_.had_objects;
}

void RepeatOracle::note_request(const client::Request& request) {
  if (is_rollback(request)) {
    transaction_.is_claimed = false;
    return;
  }
  call_.owes_repeat = false;
  if (has_key(request)) {
    if (!call_.continues_transaction) return;
    if (!transaction_.has_statement) forbid("it has only taken the lock");
    if (asks_for_empty_commit(request)) expect_repeatable("asked for an empty commit of");
    return;
  }
  const std::string_view opening = opening_of(request);
  if (!opening.empty() && call_.continues_transaction) {
    ++repeats_;
    call_.has_repeated = true;
    if (!is_claim(request)) transaction_.is_claimed = false;
    return expect_repeatable(is_claim(request) ? "claimed" : "repeated");
  }
  // A claim runs beside the requests that the call has already sent, and those may still succeed.
  if (!opening.empty())
    transaction_ = {.began = world_.now(),
                    .has_statement = is_claim(request) && transaction_.has_statement};
  if (opening.starts_with(R"({"sql":"BEGIN EXCLUSIVE)")) forbid("it is exclusive");
  const std::string_view body = request.body;
  transaction_.has_statement |= (opening.empty() ? body : opening).contains(kStatementMember);
}

void RepeatOracle::note_response(const client::Request& request, const SeenResponse& response) {
  if (is_claim(request) && response.has_ticket) transaction_.is_claimed = true;
  const bool has_expired = response.code == "STREAM_EXPIRED";
  const bool is_lost = has_expired || response.has_lost_stream || response.code == "BATON_REUSED";
  // A TEMP object that was created on a lost stream is gone with it, and so prevents no repeat.
  transaction_.may_be_unrepeatable |= !is_lost && may_create_temp_object(request.body);
  // The client's own query for a lost TEMP table can open the transaction before the statement.
  if (response.code.empty() && response.leaves_transaction_open &&
      request.body.contains("FROM main.sqlite_master")) {
    call_.continues_transaction = true;
    call_.must_persist = false;
    transaction_.may_be_unrepeatable |= call_.had_objects;
  }
  if (response.code.empty() || is_rollback(request)) return;
  const bool commits = has_key(request);
  // An operator or a limit has ended the statement, or its key has expired.
  if (!response.reason.empty() && response.reason != "fault") call_.must_persist = false;
  if (response.leaves_transaction_open && !response.has_lost_stream) {
    call_.has_failed_commit |= commits && response.code == "SQLITE_CONSTRAINT";
    transaction_.may_be_unrepeatable |=
        commits || !depends_only_on_data(response.code) || request.body.contains("RELEASE");
  }
  // The other errors are those of a repeat, or of the request that uses a key up.
  if (call_.has_repeated || !opening_of(request).empty()) return;
  if (commits && !has_expired) return;
  if (response.reason == "fault")
    call_.owes_repeat = is_lost;
  else if (!response.reason.empty() && response.reason != "key-expired")
    forbid("it was told that an operator or a limit has ended it");
}

bool RepeatOracle::owes_repeat() const {
  return call_.continues_transaction && call_.owes_repeat && transaction_.obstacle.empty() &&
         !transaction_.may_be_unrepeatable && world_.now() - transaction_.began < kRepeatedAgeMax;
}

void RepeatOracle::end_call(const client::Outcome& outcome, Duration timeout) {
  // Until the caller has seen that error, it only describes one attempt of a commit in doubt.
  if (call_.has_failed_commit && outcome.kind == client::Outcome::Kind::error)
    forbid("its COMMIT has failed");
  if (outcome.kind != client::Outcome::Kind::no_effect) return;
  world_.violations().judged(kRepeatRule);
  const Duration lasted = world_.now() - call_.began;
  const bool owes_attempt =
      call_.must_persist && outcome.succeeded == 0 && !outcome.has_lost_objects;
  if (lasted >= timeout || !(owes_attempt || owes_repeat())) return;
  // Until a request succeeds, the client may still hold the ID of the cluster that was replaced.
  if (world_.trace().causes().has_lasted(CauseKind::forced_recovery, {}, call_.earlier_success) &&
      excluded("calls that end early after a forced recovery"))
    return;
  world_.violations().report(
      world_.now(), kRepeatRule,
      fmt::format("the real client gave up after {} of its {}, and did not {}. It reported: {}",
                  to_string(lasted), to_string(timeout),
                  owes_attempt ? "try the statement again" : "repeat its lost transaction",
                  outcome.message));
}

void RepeatOracle::expect_repeatable(std::string_view action) {
  world_.violations().judged(kRepeatRule);
  if (transaction_.obstacle.empty()) return;
  world_.violations().report(
      world_.now(), kRepeatRule,
      fmt::format("the real client {} a transaction that began at {} s, although {}", action,
                  seconds_text(transaction_.began), transaction_.obstacle));
}

}  // namespace lockstep::sim::real_client
