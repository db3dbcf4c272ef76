// A statement of the node's own on the executor's connection, prepared when it first runs.
#pragma once

#include <functional>
#include <initializer_list>
#include <string>
#include <utility>

#include "base/result.h"
#include "sql/exec/connection.h"
#include "wire/command.h"

namespace lockstep::sql {

class HostStatement {
 public:
  // `connection` outlives it.
  HostStatement(Connection& connection, std::string sql)
      : connection_(connection), sql_(std::move(sql)) {}
  ~HostStatement();
  HostStatement(const HostStatement&) = delete;
  HostStatement& operator=(const HostStatement&) = delete;

  // Receives each row, and returns whether it wants the next.
  using RowFn = std::function<bool(sqlite3_stmt*)>;
  // A failure is final only if the machine caused it, because the SQL may name a client's table.
  Status run(std::initializer_list<wire::Value> values = {}, const RowFn& each = {});
  // SQLite's primary code for the last failure.
  [[nodiscard]] int error_code() const { return error_code_; }

 private:
  Connection& connection_;
  const std::string sql_;
  sqlite3_stmt* statement_ = nullptr;
  int error_code_ = 0;
};

}  // namespace lockstep::sql
