// What a client keeps so that it can continue its transaction after the stream's node has died
// (docs/reference/claims.md). Pure; any thread.
//
// A ticket and a stamp are numbers in hexadecimal, with a dot between two. The first is the format.
//
//   ticket   1.STREAM.OWNER.TERM.INDEX
//   stamp    1.UNIX_MS.SEED_LOW.SEED_HIGH
//
// Neither is signed. A client that makes one up gains nothing that the permission to write does not
// give it. The fuzz target is fuzz_hrana.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "sql/stream.h"
#include "wire/command.h"

namespace lockstep::node {

// The stream's transaction held the writer in `term`, when the log ended at `index`.
struct Ticket {
  sql::StreamId stream = 0;
  std::uint64_t owner = 0;  // See Step::owner.
  Term term = {};
  LogIndex index = {};

  friend bool operator==(const Ticket&, const Ticket&) = default;
};

[[nodiscard]] std::string encode_ticket(const Ticket& ticket);
[[nodiscard]] std::optional<Ticket> decode_ticket(std::string_view text);

// The text holds only the time and the seed.
[[nodiscard]] std::string encode_stamp(const wire::Stamp& stamp);
[[nodiscard]] std::optional<wire::Stamp> decode_stamp(std::string_view text);

}  // namespace lockstep::node
