// A script is what one interactive transaction does: its statements, how they are divided into
// requests, and how its client misbehaves. It follows from the task alone, so a plan can replay it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/clients/workload.h"

namespace lockstep::sim {

struct ScriptStatement {
  enum class Kind : std::uint8_t {
    other,        // It has no result to check.
    check_state,  // It must return `number`, which only this stream has stored.
    begin,
    commit,
    rollback,
    read_list,
    append,         // Appends the element `number`.
    undone_append,  // The same, but ROLLBACK TO follows.
    read_balance,
    write_balance,  // Stores the balance that was read, plus `number`. `sql` is empty.
  };
  Kind kind = Kind::other;
  std::string sql = {};
  std::string list = {};
  std::int64_t account = 0;
  std::int64_t number = 0;
  bool takes_writer = false;  // From here on, reads count only if the transaction commits.
};

struct ScriptRequest {
  std::vector<ScriptStatement> statements;
  Duration pause{};             // Before it is sent.
  bool stalls = false;          // The client also waits for longer than the idle limit.
  bool disconnects = false;     // The client does not wait for the response.
  std::size_t node_offset = 0;  // From the task's node.
};

struct Script {
  std::vector<ScriptRequest>
      requests;                       // Without COMMIT or ROLLBACK at the end, the client vanishes.
  bool ignores_first_commit = false;  // With a key: it retries as if the response had been lost.
};

// For Act::interactive_lists and Act::interactive_bank.
Script script_of(const Task& task);

}  // namespace lockstep::sim
