// Many requests as one command, and the keys of such commands (wire::Command::key): a sender that
// numbers what it sends has each number carried out once, and none after a higher one. So only the
// newest answer of each sender has to be remembered (sql/idempotency/keyed_answers.h).
//
// Such a key is a zero byte, which no client's key begins with, the sender's name, and the number
// in 8 bytes, big-endian.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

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

// Precondition of these: a CommandWriter made the command, without a key.
std::uint32_t statements_in(std::string_view command);
bool is_transaction(std::string_view command);

// The statements of all commands, in their order, as one of kind execute, whose rows nobody wants.
std::string join_commands(std::span<const std::string_view> commands, std::string_view key,
                          bool transaction);

}  // namespace lockstep::wire
