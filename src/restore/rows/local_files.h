// LocalFiles: a connection to scratch copies of a database, for comparing and combining them
// outside a node. It has the functions and extensions of a node, but fires no triggers and enforces
// no foreign keys. The files are opened by path, and every call blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "sql/restore/autoincrement.h"
#include "sql/sandbox/functions.h"
#include "sql/sandbox/step_budget.h"

struct sqlite3_stmt;

namespace lockstep::restore {

class LocalFiles {
 public:
  // Called often during long work, with a description such as `comparing "orders"`.
  using Progress = std::function<void(const std::string& step)>;

  // Opens the existing file `path` as the schema "main". SQL on this connection can call
  // lockstep_same(a, b), which is true if the values have the same type and bytes.
  static Result<std::unique_ptr<LocalFiles>> open(const std::string& path, Progress progress);
  ~LocalFiles();
  LocalFiles(const LocalFiles&) = delete;
  LocalFiles& operator=(const LocalFiles&) = delete;

  // Errc::refused: SQLite rejects the statement or the data. Errc::io: a file cannot be used.
  Status attach(const std::string& path, const std::string& schema);
  Status each_row(const std::string& sql, const std::function<Status(sqlite3_stmt*)>& use);
  // Runs one statement. Returns how many rows it changed, if it is an INSERT, UPDATE or DELETE.
  Result<std::uint64_t> run(const std::string& sql);
  // Returns the first column of the last row, or 0 without rows.
  Result<std::uint64_t> count(const std::string& sql);
  // See sql/restore/autoincrement.h.
  Result<std::uint64_t> raise_counters(const sql::AutoincrementCounters& counters);
  // Names the work that follows, for progress reports and errors.
  void begin_step(std::string step) { step_ = std::move(step); }

 private:
  explicit LocalFiles(Progress progress) : progress_(std::move(progress)) {}
  [[nodiscard]] std::unexpected<Error> failure() const;

  Progress progress_;
  std::string step_ = "opening the database";
  sql::FunctionState functions_;
  sql::StepBudget never_armed_;
  sqlite3* db_ = nullptr;
};

// `text` as an SQL literal.
std::string text_literal(std::string_view text);

}  // namespace lockstep::restore
