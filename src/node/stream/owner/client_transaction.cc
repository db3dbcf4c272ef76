#include "node/stream/owner/client_transaction.h"

#include <utility>

#include "base/bugs.h"
#include "base/check.h"

namespace lockstep::node {

ClientTransaction::ClientTransaction(StreamsStatus::Ended& ended, std::optional<StreamError> lost)
    : ended_(ended), mode_(lost ? Mode::failed : Mode::autocommit), failure_(std::move(lost)) {}

const StreamError& ClientTransaction::failure() const {
  CHECK(failure_);
  return *failure_;
}

void ClientTransaction::begin_reading(TimePoint now, bool is_read_only) {
  CHECK(is_autocommit());
  mode_ = Mode::reading;
  began_ = now;
  is_read_only_ = is_read_only;
}

void ClientTransaction::expect_read_only() {
  if (is_autocommit()) is_read_only_ = true;
}

void ClientTransaction::continue_writing(TimePoint began) {
  CHECK(!has_failed());
  if (!is_live()) began_ = began;
  mode_ = Mode::writing;
}

void ClientTransaction::end(bool is_committed) {
  CHECK(is_live());
  ++(is_committed ? ended_.committed : ended_.rolled_back);
  mode_ = Mode::autocommit;
  savepoints_.clear();
}

void ClientTransaction::fail(const StreamError& why) {
  using Kind = StreamError::Kind;
  CHECK(!has_failed());
  ++(why.kind == Kind::conflict    ? ended_.conflicts
     : why.kind == Kind::timed_out ? ended_.timed_out
     : why.kind == Kind::unknown   ? ended_.unknown
                                   : ended_.aborted);
  mode_ = LOCKSTEP_BUG(aborted_transaction_continues) ? Mode::autocommit : Mode::failed;
  savepoints_.clear();
  failure_ = why;
}

void ClientTransaction::leave() {
  CHECK(!is_live());
  mode_ = Mode::autocommit;
}

void ClientTransaction::start_over() {
  CHECK(mode_ == Mode::reported);
  mode_ = Mode::autocommit;
  is_read_only_ = false;
}

void ClientTransaction::note_reply(const StatementReply& reply) {
  if (is_autocommit()) is_read_only_ = false;
  if (mode_ == Mode::failed && !reply && reply.error().kind != StreamError::Kind::sql)
    mode_ = Mode::reported;
}

std::optional<StatementReply> ClientTransaction::execute_savepoint(std::string_view sql) {
  if (!is_read_only_ || !is_live()) return std::nullopt;
  return savepoints_.execute(sql);
}

}  // namespace lockstep::node
