// A connection's transaction as its program sees it, with the rule for one that has failed.
//
// A transaction that the cluster has lost stays open until the program undoes all of it, even if it
// failed at COMMIT. Programs repeat a busy COMMIT, and drivers skip it if no transaction is open,
// so the second attempt would otherwise seem to succeed. ROLLBACK undoes it, and so do a successful
// BEGIN, and ROLLBACK TO the savepoint that began it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "request.h"

namespace lockstep::library {

class Transaction {
 public:
  // Returns the verdict for a statement that must not be sent.
  std::optional<Verdict> intercept(const client::Statement& statement);
  // After ROLLBACK TO has undone a failed transaction, the cluster has none. This returns the
  // SAVEPOINT that must then succeed before the next statement is sent.
  [[nodiscard]] std::optional<client::Statement> unsent_savepoint() const;
  void note_savepoint_sent() { phase_ = Phase::live; }

  // `is_open` describes the stream after the statement.
  void note_success(const client::Statement& statement, bool is_open);
  // SQLite has rolled the transaction back, as the program's conflict clause has asked.
  void note_rollback() { end(); }
  void fail(std::string cause);

  [[nodiscard]] bool is_open() const { return phase_ != Phase::none; }
  [[nodiscard]] bool is_live() const { return phase_ == Phase::live; }
  [[nodiscard]] bool has_failed() const { return phase_ == Phase::failed; }

 private:
  enum class Phase : std::uint8_t { none, live, failed, undone };
  struct Level {
    std::optional<std::string> savepoint;  // A BEGIN has none.
    bool is_rolled_back = false;
  };

  // Returns the innermost level with the savepoint that the statement names.
  [[nodiscard]] std::optional<std::size_t> level_of(const client::Statement& statement) const;
  std::optional<Verdict> run_failed(const client::Statement& statement);
  void push(const client::Statement& statement);
  void end();

  Phase phase_ = Phase::none;
  std::vector<Level> levels_;
  std::string opening_sql_;
  std::string cause_;  // Why the transaction has failed.
};

}  // namespace lockstep::library
