// Focus: the nodes, log indexes and client operations that a violation is about. It is read from
// the violation's text, so an oracle gets a useful report by naming them as the others do: "n2",
// "index 7" or "entry 7", "tag 12" or "op 12", "element 48", and "1.250000 s to" or "sent
// at 1.250000 s" for an invocation.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::sim {

struct Focus {
  std::string subject;  // The node that is named first; empty if none is.
  std::set<std::string> nodes;
  std::set<std::uint64_t> indexes;
  std::set<std::uint64_t> operations;  // By their `op` numbers.
  std::set<std::uint64_t> elements;    // Of lists, which one transaction each appends.
  std::set<std::string> invoked_at;    // Times of operations, as seconds_text() prints them.
};

Focus focus_of(std::string_view text);

// The N of "entry N cannot be applied".
std::optional<std::uint64_t> stuck_entry_in(std::string_view text);

// Whether `text` contains `number` with no letter, digit or underscore next to it.
bool mentions_number(std::string_view text, std::uint64_t number);

// The first such number in `text`, or 0 if it has none.
std::uint64_t first_number(std::string_view text);

// A line of a linearizability counterexample about an operation that merely overlaps the failure,
// or the verdict on an isolation level weaker than the one that is promised.
bool is_bystander_line(std::string_view line);
std::string without_bystander_lines(std::string_view text);

}  // namespace lockstep::sim
