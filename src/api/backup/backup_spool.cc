#include "api/backup/backup_spool.h"

#include <variant>

#include "api/backup/node_requests.h"

namespace lockstep::api {

void BackupSpool::begin() {
  file_->clear();
  status_ = {};
}

// A read that its stream has stopped reports no error, so the reason has to be kept here.
bool BackupSpool::take(const sql::CommandResult& part, bool /*goes_on*/, bool /*may_send*/) {
  if (status_) status_ = append(part);
  if (status_ && ended_.has_ended())
    status_ = fail(Errc::cancelled,
                   "the copy of the database was interrupted, because the WAL outgrew "
                   "-db-wal-max-size or the node is closing its database");
  return status_.has_value();
}

Result<std::shared_ptr<env::ScratchFile>> BackupSpool::finish(const Result<node::Answer>& answer) {
  TRY(status_);
  TRY(outcome_of(answer));
  TRY(append(answer->result));
  return file_;
}

Status BackupSpool::append(const sql::CommandResult& part) {
  for (const sql::StatementResult& statement : part.statements) {
    if (const auto* error = std::get_if<sql::SqlError>(&statement.outcome))
      return fail(Errc::invalid, error->text);
    if (const auto* rows = std::get_if<sql::Rows>(&statement.outcome))
      for (const sql::Cell& cell : rows->cells)
        TRY(file_->append(std::get<sql::Bytes>(cell).value));
  }
  return {};
}

}  // namespace lockstep::api
