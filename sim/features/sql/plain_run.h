// Runs units on plain SQLite. Each run has a new connection, so that nothing can leak from one unit
// to the next. A database is given as the bytes of its file.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "sim/features/sql/unit.h"
#include "sim/features/transactions/oracles/plain_session.h"
#include "sim/oracles/write_oracle.h"

namespace lockstep::sim::generated {

struct StreamRun {
  std::string difference;  // How the results differ from the client's, or "".
  // The step that differs, if that is a description, or only its counts of changes differ, or it
  // has failed and only its counters differ.
  std::optional<std::size_t> unvalidated_step;
  bool has_failed = false;
  std::string file;
};

// Runs the first `count` steps. `observed` supplies only times, random seeds and, in concurrent
// mode, generated keys. See PlainSession::load() for `staging`.
StreamRun run_steps(const std::string& file, hrana::PlainSession& staging, const Unit& unit,
                    std::size_t count, std::span<const StreamStatement> observed);

struct RequestRun {
  sql::CommandResult result;
  sql::Counters counters;
  std::string file;
};

// `write` supplies only the time, the random seed and the keys that transactions have reserved.
RequestRun run_write(const std::string& file, const DbRequest& request, bool foreign_keys,
                     const sql::Counters& counters, const ExecutedWrite& write);

// Runs the request as a reader does, which refuses writes and goes on after an error.
sql::CommandResult run_read(const std::string& file, const DbRequest& request, bool foreign_keys);

}  // namespace lockstep::sim::generated
