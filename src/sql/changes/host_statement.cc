#include "sql/changes/host_statement.h"

#include <sqlite3.h>

#include "sql/exec/statement.h"

namespace lockstep::sql {

HostStatement::~HostStatement() {
  sqlite3_finalize(statement_);
}

Status HostStatement::run(std::initializer_list<wire::Value> values, const RowFn& each) {
  const TrustScope trust(connection_.authorizer(), Trust::host);
  const ArmedScope unmetered(connection_.meter(), false);
  int code = SQLITE_OK;
  if (statement_ == nullptr)
    code = sqlite3_prepare_v3(connection_.handle(), sql_.c_str(), -1, SQLITE_PREPARE_PERSISTENT,
                              &statement_, nullptr);
  int position = 0;
  for (const wire::Value& value : values)
    if (code == SQLITE_OK) code = bind_value(statement_, ++position, value);
  if (code == SQLITE_OK) code = sqlite3_step(statement_);
  while (code == SQLITE_ROW && each && each(statement_)) code = sqlite3_step(statement_);
  Status status;
  if (code != SQLITE_ROW && code != SQLITE_DONE) {
    error_code_ = static_cast<int>(static_cast<unsigned>(code) & 0xffU);
    status = std::unexpected(connection_.failure());
    if (error_code_ == SQLITE_INTERRUPT)
      status = fail(Errc::cancelled, "the write was interrupted");
    else if (status.error().code == Errc::io && !connection_.is_fatal(code))
      status = fail(Errc::refused, "cannot capture the changes of this write, so it was undone: " +
                                       status.error().text);
  }
  sqlite3_reset(statement_);
  if (statement_ != nullptr) sqlite3_clear_bindings(statement_);
  return status;
}

}  // namespace lockstep::sql
