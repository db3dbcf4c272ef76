// A transaction that is buffered until its end, so that a stalled pipe blocks no writer.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "client/stream/statement.h"

namespace lockstep::shell {

inline bool is_read(const client::Statement& statement) {
  return statement.kind == client::Statement::Kind::read;
}

struct ScriptTransaction {
  [[nodiscard]] bool only_reads() const { return std::ranges::all_of(statements, is_read); }

  std::vector<client::Statement> statements;  // Without BEGIN and COMMIT.
  std::vector<std::uint64_t> lines;           // Where each statement begins in its source.
  std::vector<std::string> places;            // The same, as Session::place.
  std::size_t bytes = 0;
  bool is_spoilt = false;  // A statement could not be kept.
  // The open savepoints, if the first of them has begun the transaction, which then ends with it.
  std::vector<std::string> savepoints;
};

}  // namespace lockstep::shell
