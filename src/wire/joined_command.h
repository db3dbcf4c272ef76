// Many requests as one command, and the keys of such commands (wire::Command::key): a sender that
// numbers what it sends has each number carried out once, and none after a higher one. So only the
// newest answer of each sender has to be remembered (sql/idempotency/keyed_answers.h).
//
// Such a key is a zero byte, which no client's key begins with, the sender's name, and the number
// in 8 bytes, big-endian.
//
// That answer expires like any other. So a write queue sets the top bit of its numbers, and the
// other bits are a log index before which the command cannot have run. A leader that has no answer
// for the sender, but may have deleted one that was stored since, responds with kMayHaveRun.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "wire/command.h"

namespace lockstep::wire {

// Of a sender's name; what is left of a key.
inline constexpr std::size_t kSenderBytesMax = kKeyBytesMax - 1 - sizeof(std::uint64_t);

// Precondition: `sender` has 1 to kSenderBytesMax bytes. Keys of one sender are ordered as their
// numbers are.
std::string numbered_key(std::string_view sender, std::uint64_t number);
bool is_numbered(std::string_view key);
// What the keys of its sender have in common. Precondition: is_numbered(key).
std::string_view sender_part(std::string_view key);

// The key of a command that no entry before `earliest` can have carried out.
std::string indexed_key(std::string_view sender, LogIndex earliest);
// That index, or nullopt for any other key.
std::optional<LogIndex> earliest_index_of(std::string_view key);
// The error of the whole command. This copy of it has had no effect.
inline constexpr std::string_view kMayHaveRun =
    "the queued write may or may not have been applied: its node could not learn the outcome "
    "before the idempotency key expired. Check the data before you send it again";

// Precondition of these: a CommandWriter made the command, without a key.
std::uint32_t statements_in(std::string_view command);
bool is_transaction(std::string_view command);

// The statements of all commands, in their order, as one of kind execute, whose rows nobody wants.
std::string join_commands(std::span<const std::string_view> commands, std::string_view key,
                          bool transaction);

// How many requests that may write are in any command. A joined one does not record where each
// request ends, so each of its statements counts as one.
std::uint32_t requests_in(std::string_view command);

}  // namespace lockstep::wire
