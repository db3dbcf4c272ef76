// A COMMIT that has changed no page, and for which the client has asked that no entry be written
// (docs/internals/transactions.md).
//
// An entry would have shown that this node still leads, and that all that the transaction has read
// is committed. A read round shows the first, and waiting for the earlier entries the second.
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/read/reader.h"
#include "node/stream/step_server_guest.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::node {
namespace {

// The wait applies only if this node has become a follower meanwhile, and the step then fails.
constexpr Duration kEmptyCommitRoundWait = milliseconds(100);

}  // namespace

// A whole transaction in one request keeps its key, because a delayed copy of that request would
// run it again. A COMMIT alone cannot run again, because its baton is accepted once.
bool StepServer::may_commit_empty(const Guest& guest) const {
  const Step& step = guest.running->step;
  if (!guest.running->terms.options.empty_commit || !step.ends_request ||
      consensus_.cluster_version() < wire::kEmptyCommitVersion)
    return false;
  const bool is_lone_commit =
      step.continues != 0 && step.ends_request == 0U && step.commands.size() == 1 &&
      sql::transaction_control_of(sql_of(step.commands.front())) == sql::TransactionControl::commit;
  return is_lone_commit || LOCKSTEP_BUG(empty_commit_in_one_request);
}

// `end` was the end of the log when the transaction released the writer.
void StepServer::confirm_empty_commit(Guest& guest, raft::Position end) {
  guest.running->is_confirming = true;
  auto conclude = [this, &guest, end](bool is_confirmed) {
    env_.turns.post(life_.guard([this, &guest, end, is_confirmed] {
      if ((!is_confirmed || term_ != end.term) && !LOCKSTEP_BUG(empty_commit_ignores_term)) {
        LOCKSTEP_DEFENCE(empty_commit_withheld);
        return reply(guest, step_to_retry("the leader has changed"));
      }
      ++empty_commits_;
      guest.running->reply->is_confirmed = true;
      finish(guest);
    }));
  };
  auto await_entries = [this, end, conclude](bool has_quorum) {
    if (!has_quorum || term_ != end.term) return conclude(false);
    if (LOCKSTEP_BUG(empty_commit_before_apply)) return conclude(true);
    proposer_.await_entry(end, life_.guard([conclude](const Result<Answer>& answer) {
      conclude(answer.has_value());
    }));
  };
  if (term_ != end.term || LOCKSTEP_BUG(empty_commit_without_round)) return await_entries(true);
  gate_.ask_index(kEmptyCommitRoundWait,
                  life_.guard([await_entries](const Result<LogIndex>& index) {
                    await_entries(index.has_value());
                  }));
}

}  // namespace lockstep::node
