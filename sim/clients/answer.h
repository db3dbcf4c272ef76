// Answer: what a response of the API says, for a client that must decide between "it happened", "it
// certainly did not" and "nobody knows".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/check/history/history.h"
#include "sim/world/client_link.h"

namespace lockstep::sim {

struct StatementAnswer {
  std::string error;
  std::int64_t rows_affected = 0;
  // Rows as text, integers in decimal; NULL is nothing.
  std::vector<std::vector<check::Value>> rows;
};

struct Answer {
  check::Outcome outcome = check::Outcome::info;
  std::string error;  // top-level error or the text of an error status
  std::vector<StatementAnswer> results;
  std::string first_error;  // of a queued write that was waited for
  std::optional<std::uint64_t> raft_index;
  std::int64_t sequence_number = 0;  // of a queued write
};

// The integer a cell holds; nothing for anything else.
std::optional<std::int64_t> to_integer(const check::Value& cell);

// Never fails: what cannot be read is an answer with outcome info and an error. A 200 whose
// statements failed has outcome ok, unless a read gave way to other work; look at the statements.
Answer read_answer(const Exchange& exchange);

// For each statement its error, or else its result as compact JSON. Precondition: the body is that
// of an answer with outcome ok.
std::vector<std::string> results_in(const std::string& body);

// In a world where disks fill up: what had no room for one of its statements had no effect at all.
// (One statement, or a transaction.)
void take_lack_of_room_for_failure(Answer& answer);
// For a write with a db_timeout that has one statement or is a transaction.
void take_db_timeout_for_failure(Answer& answer);

// The node that was asked, if it answered from its own state; "" if the answer came from another
// one (a SELECT that does not prepare here passes for a write and is forwarded).
std::string answering_node(const Exchange& exchange, const std::string& asked);

}  // namespace lockstep::sim
