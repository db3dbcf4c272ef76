// RequestSize tells whether one request of a batch has changed the schema or made a large change
// (sql/large_change.h). It errs towards "large", which costs only a commit. Executor's worker only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sql/changes/change_capture.h"
#include "sql/pages/overlay.h"
#include "sql/pages/rollback_journal.h"

namespace lockstep::sql {

class RequestSize final : public StatementObserver {
 public:
  // Both arguments outlive it.
  RequestSize(Overlay& overlay, RollbackJournal& journal) : overlay_(overlay), journal_(journal) {}

  // Call this for each new connection. SQLite has only one pre-update hook, so this object passes
  // everything on to `capture`, which may be null.
  void attach(Connection& connection, ChangeCapture* capture);

  // Call this before the request. `shares`: it runs in the batch's open transaction. The pages of
  // such a request are counted only with `counts_shared_pages`, because that takes queries.
  Status begin(bool shares, bool counts_shared_pages);
  // Call this after the request. Returns whether it was large.
  Result<bool> end();

  Status before_statement(const Statement& statement) override;
  Status after_statement() override;
  void forget_schema() override;

 private:
  struct TableRows {
    std::string name;
    std::uint64_t inserted = 0;
    std::uint64_t updated = 0;
    std::uint64_t deleted = 0;
  };
  // The fields that are not measured stay 0.
  struct Reading {
    std::uint32_t schema_cookie = 0;
    std::int64_t written_pages = 0;
    std::int64_t journal_pages = 0;
    std::int64_t used_pages = 0;
  };

  static void on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                     sqlite3_int64 old_row_id, sqlite3_int64 new_row_id);
  Result<Reading> read();
  Result<bool> changes_mass_of(const TableRows& table);

  Overlay& overlay_;
  RollbackJournal& journal_;
  Connection* connection_ = nullptr;
  ChangeCapture* capture_ = nullptr;
  // Of the running request.
  bool is_measuring_ = false;
  bool shares_ = false;
  bool counts_shared_pages_ = false;
  Reading at_begin_;
  std::vector<TableRows> tables_;
  std::int64_t unreported_rows_ = 0;  // Changed without a call of the hook.
  // Of the running statement.
  std::int64_t reported_changes_ = 0;  // total_changes() before it, plus the calls of the hook.
  bool is_insert_ = false;
};

}  // namespace lockstep::sql
