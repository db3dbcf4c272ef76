// A sequence of generated statements on three replicas that take turns as the leader. One has a
// large cache; one has a cache that spills, makes runs of entries, and restarts after each batch;
// one is given the leader's image now and then. No statement may end a node, every entry must fit
// every follower, and all three must hold the same pages and rows.
#pragma once

#include <cstddef>
#include <cstdint>

namespace lockstep::fuzz {

// The statements come from a grammar (sim/clients/sql_grammar.h), each byte is a choice in it.
// Returns a hash of all answers and of what the replicas held. Replicas that differ end the
// process, with the statements on standard error.
std::uint64_t tell_sql_story(const std::uint8_t* choices, std::size_t size);

}  // namespace lockstep::fuzz
