// Prints the results of one statement or one transaction, whichever protocol has brought them.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "client/stream/pipeline.h"
#include "shell/output/results.h"
#include "shell/session/session.h"
#include "shell/sql/script_transaction.h"

namespace lockstep::shell {

class Shown final : public Results {
 public:
  // The arguments outlive it. The first `silent` results are those of the session's PRAGMAs, of
  // which only errors are shown.
  Shown(Session& session, const client::Statement& statement, std::size_t silent = 0)
      : session_(session), statements_(&statement, 1), silent_(silent) {}
  // The writes of a transaction are counted together.
  Shown(Session& session, const ScriptTransaction& transaction, std::size_t silent = 0)
      : session_(session),
        statements_(transaction.statements),
        places_(transaction.places),
        silent_(silent) {}

  // These take a response of rqlite's endpoints.
  void begin_rows(const Json& columns) override;
  void row(const Json& cells) override;
  Status statement(const Json& result) override;

  // These take the next result of a stream, or its error.
  void add(client::StatementResult& result, double seconds = 0);
  void add_error(std::string_view message);

  // Says what the transaction has changed, or that an error has rolled it back.
  void end_transaction();

 private:
  Status add_rows(client::StatementResult& result);
  void end_statement(std::int64_t changes, std::int64_t rowid, double seconds);
  void say_changed(std::int64_t rows, const std::string& time);

  Session& session_;
  std::span<const client::Statement> statements_;
  std::span<const std::string> places_;  // Only a transaction has them.
  std::size_t silent_;
  std::unique_ptr<RowPrinter> printer_;
  std::size_t count_ = 0;  // The results so far, without the silent ones.
  std::int64_t changed_ = 0;
  bool has_failed_ = false;
};

}  // namespace lockstep::shell
