// Commands that are joined are one that does what all of them do, and keys of a sender count.
#include "wire/joined_command.h"

#include <gtest/gtest.h>

#include <vector>

namespace lockstep::wire {
namespace THIS_FILE {

std::string with(const std::vector<std::string>& texts, bool transaction = false) {
  CommandWriter writer(CommandKind::execute, transaction, false, {});
  for (const std::string& text : texts) {
    writer.statement(text);
    writer.parameter("", std::string_view(text));
  }
  return writer.take();
}

TEST(JoinedCommand, has_all_statements_in_their_order) {
  const std::vector<std::string> parts = {with({"a", "b"}), with({}), with({"c"}, true)};
  EXPECT_EQ(statements_in(parts[0]), 2u);
  EXPECT_EQ(statements_in(parts[1]), 0u);
  EXPECT_FALSE(is_transaction(parts[0]));
  EXPECT_TRUE(is_transaction(parts[2]));
  const std::vector<std::string_view> views(parts.begin(), parts.end());
  const std::string key = numbered_key("q", 1);
  const std::string bytes = join_commands(views, key, true);
  const auto command = decode_command(bytes);
  ASSERT_TRUE(command);
  EXPECT_EQ(command->key, key);
  EXPECT_TRUE(command->transaction);
  EXPECT_TRUE(command->no_parse);
  ASSERT_EQ(command->statements.size(), 3u);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(command->statements[i].sql, std::string(1, static_cast<char>('a' + i)));
    EXPECT_EQ(command->statements[i].parameters.size(), 1u);
  }
}

TEST(JoinedCommand, keys_are_ordered_as_their_numbers_and_nobody_else_s) {
  const std::string key = numbered_key("queue", 258);
  EXPECT_EQ(key, std::string("\0queue\0\0\0\0\0\0\1\2", 14));
  EXPECT_LT(numbered_key("queue", 255), key);
  EXPECT_LT(key, numbered_key("queue", ~std::uint64_t{0}));
  EXPECT_TRUE(is_numbered(key));
  EXPECT_EQ(sender_part(key), sender_part(numbered_key("queue", 3)));
  EXPECT_FALSE(is_numbered("queue\1\2\3\4\5\6\7\7"));
  EXPECT_FALSE(is_numbered(std::string(9, '\0')));
}

}  // namespace THIS_FILE
}  // namespace lockstep::wire
