// What holds for the StepServer between two events.
#include <algorithm>

#include "base/bugs.h"
#include "base/check.h"
#include "node/stream/step_server_guest.h"

namespace lockstep::node {
namespace {

// Visiting all guests after each event would take quadratic time under load.
#ifdef LOCKSTEP_SIMULATION
constexpr std::size_t kCheckedGuestsMax = 64;
#else
constexpr std::size_t kCheckedGuestsMax = 4;
#endif

}  // namespace

StepServer::Checked::Checked(StepServer& server) : server_(server) {
  ++server_.events_;
}

StepServer::Checked::~Checked() {
  if (--server_.events_ == 0) server_.check_invariants();
}

void StepServer::check_invariants() const {
  CHECK(waiting_holds_ + collected_.size() + row_waiters_.size() <= guests_.size());
  CHECK(collected_.empty() || takeover_.is_active());
  CHECK(term_ || !takeover_.is_active());
  CHECK(guests_.empty() || sweeper_.running());
  CHECK(row_waiters_.empty() || row_waker_.running());
  if (guests_.size() > kCheckedGuestsMax) return;
  const Execution& execution = proposer_.execution();
  const WriterHold* const holder = execution.is_held() ? execution.holder().hold.get() : nullptr;
  std::size_t waiting = 0;
  std::size_t holders = 0;
  for (const auto& [id, guest] : guests_) {
    CHECK(!guest->transaction || (term_ && !guest->failure));
    CHECK(!guest->transaction || guest->transaction->rows.size() <= sql::kChangedRowsMax());
    // A transaction without a complete record exists only on the writer.
    CHECK(!guest->transaction || guest->transaction->can_repeat() || guest->hold ||
          LOCKSTEP_BUG(unrecorded_transaction_continues));
    CHECK(!guest->has_undecided_claim() || (guest->running && !guest->running->has_started));
    // Each step has exactly one thing that will move it on.
    const auto queued = std::ranges::count(collected_, id) + std::ranges::count(row_waiters_, id);
    CHECK(queued == 0 || (queued == 1 && guest->running && !guest->hold));
    CHECK(!guest->running || guest->hold || queued == 1 || guest->running->is_confirming);
    if (!guest->hold) continue;
    const Guest::Hold& hold = *guest->hold;
    CHECK(!hold.commits || hold.phase == Guest::Hold::Phase::ending);
    if (hold.phase == Guest::Hold::Phase::waiting) ++waiting;
    if (hold.claim.get() != holder) continue;
    CHECK(hold.phase != Guest::Hold::Phase::waiting && hold.write_id == execution.holder().id);
    ++holders;
  }
  CHECK(waiting == waiting_holds_);
  CHECK(holders == (holder == nullptr ? 0U : 1U));
}

}  // namespace lockstep::node
