// A prepared statement of a connection to a cluster. Its first step executes it and receives all
// rows, and the later steps read them from a spool. The caller holds the connection's mutex.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "caller.h"
#include "client/stream/prepared_text.h"

namespace lockstep::library {

class Connection;

class Statement {
 public:
  enum class Use : std::uint8_t {
    prepared,
    legacy,  // From sqlite3_prepare(): only a reset tells the kind of an error.
    script,  // It is stepped at once, so the server does not describe it first.
  };

  Statement(Connection& connection, sqlite3_stmt* handle, client::Statement remote, Use use);

  void set_description(const client::StatementResult& description);
  // The program is about to ask about the columns. If their description must be current and is a
  // remembered one, this asks the server. If that fails, the next step reports the error.
  void note_column_use(client::ColumnUse use);
  // These have the meaning of sqlite3_step(), sqlite3_reset(), sqlite3_stmt_explain() and
  // sqlite3_finalize(). The last leaves the handle to SQLite.
  int step();
  int reset();
  int explain(int mode);
  int finalize();

 private:
  enum class Phase : std::uint8_t { ready, waiting, reading, halted };

  void set_columns(const std::vector<client::Column>& columns);
  void write_columns(const std::vector<client::Column>& columns, bool with_names);
  bool needs_current_description(client::ColumnUse use);
  void take_current_description(Response response);
  bool note_execution(const client::StatementResult& result);
  void forget_description();
  bool execute();
  bool send();
  Caller::Ticket start_description();
  bool has_rolled_back();
  bool take_result(Response response);
  void take_description(const Response& response);
  int next_row();
  void halt();
  int report_end();

  Connection& connection_;
  sqlite3_stmt* const handle_;
  client::Statement remote_;  // It has no arguments.
  const Use use_;
  Phase phase_ = Phase::ready;
  Caller::Ticket ticket_ = 0;
  bool was_in_transaction_ = false;               // Before the last execution.
  std::optional<client::PreparedText> prepared_;  // It has a value if `remote_` was described.
  std::vector<client::Column> columns_;
  bool has_shown_names_ = false;
  Verdict description_verdict_;  // See note_column_use().
  client::Spool rows_;
  client::Row row_;  // SQLite borrows its bytes, so call shim_clear_row() before changing it.
  std::optional<std::int64_t> changes_;
  Verdict verdict_;  // That of the last execution.
};

}  // namespace lockstep::library
