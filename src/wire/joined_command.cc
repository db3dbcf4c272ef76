#include "wire/joined_command.h"

#include <cstring>

#include "base/check.h"
#include "wire/command_header.h"

namespace lockstep::wire {
namespace {

constexpr std::size_t kNumberBytes = sizeof(std::uint64_t);
constexpr std::uint64_t kIndexedBit = std::uint64_t{1} << 63U;

}  // namespace

std::string numbered_key(std::string_view sender, std::uint64_t number) {
  CHECK(!sender.empty() && sender.size() <= kSenderBytesMax);
  std::string key(1, '\0');
  key += sender;
  for (std::size_t i = kNumberBytes; i-- > 0;)
    key.push_back(static_cast<char>(static_cast<std::uint8_t>(number >> (8 * i))));
  return key;
}

bool is_numbered(std::string_view key) {
  return key.size() > 1 + kNumberBytes && key.front() == '\0';
}

std::string_view sender_part(std::string_view key) {
  CHECK(is_numbered(key));
  return key.substr(0, key.size() - kNumberBytes);
}

std::string indexed_key(std::string_view sender, LogIndex earliest) {
  return numbered_key(sender, kIndexedBit | earliest.value);
}

std::optional<LogIndex> earliest_index_of(std::string_view key) {
  if (!is_numbered(key)) return std::nullopt;
  std::uint64_t number = 0;
  for (const char byte : key.substr(key.size() - kNumberBytes))
    number = (number << 8U) | static_cast<std::uint8_t>(byte);
  if ((number & kIndexedBit) == 0) return std::nullopt;
  return LogIndex{number & ~kIndexedBit};
}

std::uint32_t statements_in(std::string_view command) {
  CHECK(command.size() >= kHeaderSize && !has_key(command));
  std::uint32_t count = 0;
  std::memcpy(&count, command.data() + kStatementsAt, sizeof count);
  return count;
}

bool is_transaction(std::string_view command) {
  CHECK(command.size() >= kHeaderSize);
  return (static_cast<std::uint8_t>(command[kFlagsAt]) & kTransactionFlag) != 0;
}

std::string join_commands(std::span<const std::string_view> commands, std::string_view key,
                          bool transaction) {
  CommandWriter writer(CommandKind::execute, transaction, /*no_parse=*/true, {});
  writer.key(key);
  std::string joined = writer.take();
  std::uint32_t statements = 0;
  std::size_t bytes = joined.size() + kSeedTrailerSize;
  for (const std::string_view command : commands) bytes += command.size();
  joined.reserve(bytes);
  for (const std::string_view command : commands) {
    statements += statements_in(command);
    joined.append(command.substr(kHeaderSize));
  }
  std::memcpy(joined.data() + kStatementsAt, &statements, sizeof statements);
  return joined;
}

std::uint32_t requests_in(std::string_view command) {
  if (is_of_kind(command, CommandKind::strong_read)) return 0;
  std::uint32_t count = 1;
  if (is_of_kind(command, CommandKind::execute) && is_numbered(key_of(command)))
    std::memcpy(&count, command.data() + kStatementsAt, sizeof count);
  return count;
}

}  // namespace lockstep::wire
