// The stored form of captured changes, and the buffer that follows SQLite's rollbacks.
#include "sql/changes/change_format.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "sql/changes/change_buffer.h"

namespace lockstep::sql {
namespace THIS_FILE {

using namespace std::string_literals;

const std::string kGolden =
    "\7\1t\2\1a\1b\0"
    "\2\1\330\4\0\1\3\3\1x\2\0\0\0\0\0\0\370\77"
    "\4\1t\4DROP\5\6\3why"s;

std::string deletion(std::int64_t row_id) {
  std::string row;
  begin_row_record(row, ChangeOp::remove, row_id, 0);
  return row;
}

// Decodes each part alone.
std::string outline(const std::vector<std::string>& parts) {
  std::string text;
  for (const std::string& part : parts) {
    EXPECT_TRUE(decode_changes(part, [&text](const ChangeEvent& event) {
      text += event.op == ChangeOp::gap
                  ? "gap"
                  : std::string(event.table) + std::to_string(event.old_row_id);
    }));
    text += '|';
  }
  return text;
}

TEST(ChangeFormat, records_keep_their_bytes) {
  std::string part = table_record("t", std::vector<std::string>{"a", "b"});
  begin_row_record(part, ChangeOp::update, -1, 300);
  const std::vector<wire::Value> values = {wire::Null{}, std::int64_t{-2}, "x", 1.5};
  for (const wire::Value& value : values) append_change_value(part, value);
  EXPECT_EQ(part + schema_record("t", "DROP") + load_record() + gap_record("why"), kGolden);

  std::vector<wire::Value> decoded;
  ASSERT_TRUE(decode_changes(kGolden, [&decoded](const ChangeEvent& event) {
    decoded.insert(decoded.end(), event.before.begin(), event.before.end());
    decoded.insert(decoded.end(), event.after.begin(), event.after.end());
  }));
  EXPECT_EQ(decoded, values);
  EXPECT_EQ(encode_log_state({.delivered = 2, .dropped = 3}),
            "\1\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0"s);
}

TEST(ChangeFormat, rename_record_has_both_names) {
  const std::string golden = "\10\1t\1u\5ALTER";
  EXPECT_EQ(schema_record("t", "ALTER", "u"), golden);
  std::vector<std::string_view> decoded;
  ASSERT_TRUE(decode_changes(golden, [&decoded](const ChangeEvent& event) {
    EXPECT_EQ(event.op, ChangeOp::schema);
    decoded = {event.table, event.new_table, event.sql};
  }));
  EXPECT_EQ(decoded, (std::vector<std::string_view>{"t", "u", "ALTER"}));
}

TEST(ChangeFormat, a_gap_names_a_table_only_directly_after_its_record) {
  ChangeBuffer buffer(100, 100);
  buffer.add_table_gap("t", "a");
  buffer.add_other(gap_record("b"));
  const std::string part = buffer.take().at(0);
  EXPECT_EQ(part, "\7\1t\0\0\6\1a\6\1b"s);
  std::vector<std::string_view> tables;
  ASSERT_TRUE(
      decode_changes(part, [&tables](const ChangeEvent& event) { tables.push_back(event.table); }));
  EXPECT_EQ(tables, (std::vector<std::string_view>{"t", ""}));
}

TEST(ChangeFormat, malformed_parts_are_refused) {
  for (const std::string& part : {kGolden.substr(0, 20), deletion(1), "\11"s, "\7\1t\377\377\177"s})
    EXPECT_FALSE(decode_changes(part, [](const ChangeEvent&) { ADD_FAILURE(); }));
  EXPECT_FALSE(decode_log_state(0, "\2\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0"s));
}

TEST(ChangeBuffer, rollback_across_parts_restores_the_table_and_the_limit) {
  const std::string a = table_record("a", {});
  const std::string b = table_record("b", {});
  ChangeBuffer buffer(16, 30);
  buffer.add_row(a, deletion(1));
  buffer.commit();
  buffer.add_row(a, deletion(2));
  buffer.save(1);
  for (int i = 0; i < 20; ++i) buffer.add_row(b, deletion(3));
  ASSERT_GT(buffer.rows_skipped(), 0U);
  buffer.roll_back_to(1);
  buffer.add_row(b, deletion(4));
  buffer.commit();
  buffer.add_row(b, deletion(5));
  buffer.roll_back();
  EXPECT_EQ(outline(buffer.take()), "a1a2b4|");
}

TEST(ChangeBuffer, first_part_stays_small_and_skipped_rows_become_a_gap) {
  ChangeBuffer buffer(4, 10);
  for (int i = 1; i < 4; ++i) buffer.add_row(table_record("a", {}), deletion(i));
  EXPECT_EQ(outline(buffer.take()), "|a1|gap|");
  EXPECT_TRUE(buffer.take().empty());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
