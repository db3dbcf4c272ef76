// Commands: golden bytes, round trips, strictness, and the in-place stamp.
#include "wire/command.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <bit>

#include "generators.h"

namespace lockstep::wire {
namespace THIS_FILE {

// A command that owns its strings, for round trips.
struct OwnedParameter {
  std::string name;
  int tag = 0;
  std::int64_t integer = 0;
  std::string bytes;
};
struct OwnedStatement {
  std::string sql;
  std::vector<OwnedParameter> parameters;
};

Value value_of(const OwnedParameter& p) {
  switch (p.tag) {
    case 0:
      return Null{};
    case 1:
      return p.integer;
    case 2:
      return std::bit_cast<double>(p.integer);
    case 3:
      return std::string_view(p.bytes);
    default:
      return BlobBytes{p.bytes};
  }
}

std::vector<OwnedStatement> any_statements() {
  std::vector<OwnedStatement> statements(*rc::gen::inRange<std::size_t>(0, 4));
  for (auto& statement : statements) {
    statement.sql = any_bytes();
    statement.parameters.resize(*rc::gen::inRange<std::size_t>(0, 4));
    for (auto& p : statement.parameters) {
      p.name = any_bytes();
      p.tag = *rc::gen::inRange(0, 5);
      p.integer = *rc::gen::arbitrary<std::int64_t>();
      p.bytes = any_bytes();
    }
  }
  return statements;
}

std::string write(const std::vector<OwnedStatement>& statements, CommandKind kind, bool transaction,
                  bool no_parse, Duration timeout, std::string_view key = {}) {
  CommandWriter writer(kind, transaction, no_parse, timeout);
  if (!key.empty()) writer.key(key);
  for (const auto& statement : statements) {
    writer.statement(statement.sql);
    for (const auto& p : statement.parameters) writer.parameter(p.name, value_of(p));
  }
  return writer.take();
}

std::string any_command(std::vector<OwnedStatement>& statements) {
  statements = any_statements();
  const auto kind = static_cast<CommandKind>(*rc::gen::inRange(1, 5));
  const bool transaction = *rc::gen::arbitrary<bool>();
  const bool no_parse = *rc::gen::arbitrary<bool>();
  const auto timeout = Duration(*rc::gen::inRange<std::int64_t>(0, 1'000'000));
  const std::string key(*rc::gen::inRange<std::size_t>(0, 4) * 85, 'k');
  return write(statements, kind, transaction, no_parse, timeout, key);
}

// Bitwise: a NaN equals itself.
std::string rewrite(const Command& command) {
  CommandWriter writer(command.kind, command.transaction, command.no_parse, command.db_timeout);
  if (!command.key.empty()) writer.key(command.key);
  for (const auto& statement : command.statements) {
    writer.statement(statement.sql);
    for (const auto& p : statement.parameters) writer.parameter(p.name, p.value);
  }
  std::string bytes = writer.take();
  stamp_command(bytes, {command.stamp, command.seed, command.foreign_keys, command.room});
  return bytes;
}

RC_GTEST_PROP(Commands, decode_inverts_encode, ()) {
  std::vector<OwnedStatement> statements;
  std::string bytes = any_command(statements);
  const auto stamp = *rc::gen::arbitrary<std::int64_t>();
  const Seed seed{*rc::gen::arbitrary<std::uint64_t>(), *rc::gen::arbitrary<std::uint64_t>()};
  const auto foreign_keys = *rc::gen::maybe(rc::gen::arbitrary<bool>());
  const std::optional<bool> settled = foreign_keys ? std::optional(*foreign_keys) : std::nullopt;
  const Room room{.pages_max = *rc::gen::arbitrary<std::uint32_t>(),
                  .writes_max = *rc::gen::arbitrary<std::uint32_t>()};
  stamp_command(bytes, {{stamp}, seed, settled, room});
  const auto command = decode_command(bytes);
  RC_ASSERT(command.has_value());
  RC_ASSERT(command->stamp.unix_ms == stamp);
  RC_ASSERT(command->seed.low == seed.low && command->seed.high == seed.high);
  RC_ASSERT(!command->has_old_seed);
  RC_ASSERT(command->foreign_keys == settled);
  RC_ASSERT(command->room == room);
  RC_ASSERT(command->statements.size() == statements.size());
  for (std::size_t i = 0; i < statements.size(); ++i) {
    RC_ASSERT(command->statements[i].sql == statements[i].sql);
    RC_ASSERT(command->statements[i].parameters.size() == statements[i].parameters.size());
  }
  RC_ASSERT(rewrite(*command) == bytes);
}

RC_GTEST_PROP(Commands, every_truncation_and_extension_is_refused, ()) {
  std::vector<OwnedStatement> statements;
  const std::string bytes = any_command(statements);
  for (std::size_t n = 0; n < bytes.size(); ++n) {
    RC_ASSERT(!decode_command(std::string_view(bytes).substr(0, n)).has_value());
  }
  RC_ASSERT(!decode_command(bytes + '\0').has_value());
}

RC_GTEST_PROP(Commands, accepted_bytes_are_canonical, ()) {
  std::vector<OwnedStatement> statements;
  std::string bytes = any_command(statements);
  const auto at = *rc::gen::inRange<std::size_t>(0, bytes.size());
  bytes[at] = *rc::gen::arbitrary<char>();
  const auto command = decode_command(bytes);
  const bool is_stamped = command && bytes.front() != '\x01' && (bytes[2] & 16) != 0;
  if (is_stamped) RC_ASSERT(rewrite(*command) == bytes);
}

// What a client sends again is the same request, whoever stamps it and how long it may take.
TEST(Commands, digest_is_of_what_is_asked_for) {
  const auto digest = [](std::string_view sql, bool transaction, std::string_view key,
                         Duration timeout = {}) {
    CommandWriter writer(CommandKind::execute, transaction, false, timeout);
    if (!key.empty()) writer.key(key);
    writer.statement(sql);
    writer.parameter("", std::int64_t{1});
    std::string bytes = writer.take();
    stamp_command(
        bytes, {.now = {static_cast<std::int64_t>(key.size())}, .seed = {key.size(), key.size()}});
    return digest_of(bytes);
  };
  const std::uint64_t first = digest("INSERT", false, "a");
  EXPECT_EQ(digest("INSERT", false, "another"), first);
  EXPECT_EQ(digest("INSERT", false, "", seconds(1)), first);
  EXPECT_NE(digest("INSERT", true, "a"), first);
  EXPECT_NE(digest("DELETE", false, "a"), first);
}

TEST(Commands, a_key_has_a_length) {
  const auto with_key = [](std::size_t size) {
    CommandWriter writer(CommandKind::execute, false, false, {});
    writer.key("k");
    std::string bytes = writer.take();
    bytes.replace(40, 5, std::string(1, static_cast<char>(size)) + std::string(3, '\0'));
    return bytes + std::string(size, 'k');
  };
  EXPECT_TRUE(decode_command(with_key(kKeyBytesMax)));
  EXPECT_FALSE(decode_command(with_key(0)));
  std::string long_key = with_key(1);
  long_key.replace(40, 5, std::string("\0\1\0\0", 4) + std::string(256, 'k'));
  EXPECT_FALSE(decode_command(long_key));
}

RC_GTEST_PROP(Commands, random_bytes_never_break_the_decoder, ()) {
  const std::string bytes = any_bytes();
  const auto command = decode_command(bytes);
  const bool is_stamped = command && bytes.front() != '\x01' && (bytes[2] & 16) != 0;
  if (is_stamped) RC_ASSERT(rewrite(*command) == bytes);
}

TEST(Commands, golden_bytes) {
  CommandWriter writer(CommandKind::request, true, false, Duration(5));
  writer.statement("S");
  writer.parameter("", std::int64_t{2});
  writer.parameter("n", std::string_view("t"));
  EXPECT_EQ(writer.statements(), 1u);
  std::string bytes = writer.take();
  // Other nodes get it unstamped, in the form that release 0.2.0 knows.
  EXPECT_EQ(bytes.substr(0, 4), std::string("\x02\x03\x01\x00", 4));
  const std::uint64_t digest = digest_of(bytes);
  stamp_command(bytes, {{5}, {1, 2}, {}, {}});
  stamp_command(bytes, {{-1}, {3, 4}, {}, {.pages_max = 7, .writes_max = 9}});
  EXPECT_EQ(digest_of(bytes), digest);
  std::string expected("\x02\x03\x11\x00", 4);
  expected += std::string(8, '\xff');
  expected += std::string("\x03\0\0\0\0\0\0\0", 8);
  expected += std::string("\x05\0\0\0\0\0\0\0", 8);
  expected += std::string("\x07\0\0\0\x09\0\0\0", 8);
  expected += std::string("\x01\0\0\0", 4);
  expected += std::string("\x01\0\0\0S\x02\0\0\0", 9);
  expected += std::string("\0\0\0\0\x01\x02\0\0\0\0\0\0\0", 13);
  expected += std::string("\x01\0\0\0n\x03\x01\0\0\0t", 11);
  expected += std::string("\x04\0\0\0\0\0\0\0", 8);
  EXPECT_EQ(bytes, expected);
}

// As 0.1.0 wrote it: it says nothing of room.
TEST(Commands, version_1_is_read) {
  std::string bytes("\x01\x03\x01\x00", 4);
  bytes += std::string(8, '\xff') + std::string("\x03\0\0\0\0\0\0\0", 8) + std::string(8, '\0') +
           std::string("\x01\0\0\0", 4) + std::string("\x01\0\0\0S\0\0\0\0", 9);
  const auto command = decode_command(bytes);
  ASSERT_TRUE(command);
  EXPECT_EQ(command->room, Room());
  EXPECT_EQ(command->seed.low, 3u);
  EXPECT_TRUE(command->has_old_seed);
  ASSERT_EQ(command->statements.size(), 1u);
  EXPECT_EQ(command->statements[0].sql, "S");
}

TEST(Commands, kind_is_overwritten_in_place) {
  std::string bytes = CommandWriter(CommandKind::query, false, true, {}).take();
  set_command_kind(bytes, CommandKind::strong_read);
  const auto command = decode_command(bytes);
  ASSERT_TRUE(command);
  EXPECT_EQ(command->kind, CommandKind::strong_read);
  EXPECT_TRUE(command->no_parse);
}

TEST(Commands, headers_that_are_not_canonical_are_refused) {
  const std::string good = CommandWriter(CommandKind::execute, false, false, {}).take();
  ASSERT_TRUE(decode_command(good));
  const std::pair<std::size_t, char> changes[] = {
      {0, 4},  {1, 0}, {1, 8},      {2, 8},
      {2, 16}, {3, 1}, {27, '\x80'}};  // the last: a negative timeout
  for (const auto& [at, value] : changes) {
    std::string bad = good;
    bad[at] = value;
    EXPECT_FALSE(decode_command(bad)) << at;
  }
}

TEST(Commands, only_a_stamped_command_has_a_stamp_and_it_is_the_last_one) {
  CommandWriter writer(CommandKind::request, false, false, {});
  writer.statement("SELECT random()");
  std::string bytes = writer.take();
  EXPECT_FALSE(stamp_of(bytes));
  for (const Stamp& stamp : {Stamp{.now = {1'700'000'000'000}, .seed = {3, UINT64_MAX}}, Stamp{}}) {
    stamp_command(bytes, stamp);
    const Stamp found = stamp_of(bytes).value();
    EXPECT_EQ(found.now.unix_ms, stamp.now.unix_ms);
    EXPECT_EQ(found.seed.low, stamp.seed.low);
    EXPECT_EQ(found.seed.high, stamp.seed.high);
  }
}

TEST(Commands, counts_beyond_the_bytes_reserve_nothing) {
  std::string bytes = CommandWriter(CommandKind::execute, false, false, {}).take();
  bytes.replace(36, 4, "\xff\xff\xff\xff");
  EXPECT_FALSE(decode_command(bytes));
  CommandWriter writer(CommandKind::execute, false, false, {});
  writer.statement("");
  bytes = writer.take();
  bytes.replace(bytes.size() - 4, 4, "\xff\xff\xff\xff");
  EXPECT_FALSE(decode_command(bytes));
}

}  // namespace THIS_FILE
}  // namespace lockstep::wire
