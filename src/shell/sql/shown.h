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
  // The arguments outlive it.
  Shown(Session& session, const client::Statement& statement)
      : session_(session), statements_(&statement, 1) {}
  // The writes of a transaction are counted together, and its rows go to their reserved places.
  Shown(Session& session, const ScriptTransaction& transaction)
      : session_(session),
        statements_(transaction.statements),
        places_(transaction.places),
        order_(&transaction.order) {}

  // These take a response of rqlite's endpoints.
  void begin_rows(const Json& columns) override;
  void row(const Json& cells) override;
  Status statement(const Json& result) override;
  [[nodiscard]] bool wants_blob_arrays(bool usual) const override {
    return slot_ != nullptr ? slot_->blob_array : usual;
  }

  // These take the next result of a stream, or its error.
  void add(client::StatementResult& result, double seconds = 0);
  void add_error(std::string_view message);

  // These are for a transaction that has run as one SQL text. The next result is that of
  // `statement`, and an error in it has not prevented the commit.
  void skip_to(std::size_t statement) { count_ = statement; }
  void note_commit() { has_committed_ = true; }
  void set_changed(std::int64_t rows) { changed_ = rows; }

  // Says what the transaction has changed, or that an error has rolled it back.
  void end_transaction();

 private:
  Status add_rows(client::StatementResult& result);
  void end_statement(std::int64_t changes, std::int64_t rowid, double seconds);
  void say_changed(std::int64_t rows, const std::string& time);

  Session& session_;
  std::span<const client::Statement> statements_;
  std::span<const std::string> places_;      // Only a transaction has them.
  const ResultOrder* order_ = nullptr;       // Likewise.
  const ResultOrder::Slot* slot_ = nullptr;  // That of the latest rows, if they have one.
  std::unique_ptr<RowPrinter> printer_;
  std::size_t count_ = 0;  // The results so far.
  std::int64_t changed_ = 0;
  bool has_failed_ = false;
  bool has_committed_ = false;
};

}  // namespace lockstep::shell
