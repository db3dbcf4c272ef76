// Exported files name their cluster, loads clear the stamp, and a load of the cluster's own earlier
// state forgets the idempotency keys of the writes that it undoes.
#include "sql/backup/origin.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/sql/support/support.h"
#include "wire/cluster_stamp.h"
#include "wire/joined_command.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr ClusterId kShop{.high = 0x0102030405060708, .low = 0xf9fafbfcfdfeff00};
constexpr ClusterId kOther{.high = 1, .low = 2};

TEST(OriginStamp, has_the_documented_bytes_and_detects_damage) {
  const std::string plain = made_by_sqlite("CREATE TABLE t(v)");
  EXPECT_EQ(read_origin(plain), std::nullopt);
  std::string file = plain;
  write_origin(file, {.cluster = kShop, .foreign_keys = true});
  EXPECT_EQ(
      file.substr(72, 20),
      std::string(
          "\x01\x02\x03\x04\x05\x06\x07\x08\xf9\xfa\xfb\xfc\xfd\xfe\xff\x00\x13\xfa\xa7\x1f", 20));
  for (std::size_t bit = 0; bit < 160; ++bit) {
    std::string damaged = file;
    damaged[72 + bit / 8] = static_cast<char>(damaged[72 + bit / 8] ^ (1 << (bit % 8)));
    EXPECT_EQ(read_origin(damaged), std::nullopt) << bit;
  }
  EXPECT_EQ(read_origin(file.substr(0, 99)), std::nullopt);
  for (const Origin& origin : {Origin{kShop, true}, Origin{kShop, false}, Origin{}}) {
    write_origin(file, origin);
    EXPECT_EQ(read_origin(file), origin);
  }
  clear_origin(file);
  EXPECT_EQ(file, plain);
}

class Rewind : public testing::Test {
 protected:
  void SetUp() override { rig.run({"CREATE TABLE t(v)"}); }

  static std::string export_file(Rig& from, ClusterId cluster, const std::string& form = "delete") {
    std::string request = command(
        {form},
        {.kind = wire::CommandKind::backup, .transaction = form != "vacuum", .foreign_keys = true});
    wire::stamp_cluster(request, cluster);
    const auto copy = from.reader->query(request);
    std::string bytes;
    for (const Cell& cell : std::get<Rows>(copy.value().statements.at(0).outcome).cells)
      bytes += std::get<Bytes>(cell).value;
    return bytes;
  }
  std::string backup() { return export_file(rig, kShop); }
  void load(const std::string& file, const std::string& key = "") {
    std::string request = command({Text("file", {{"", wire::BlobBytes{file}}})},
                                  {.kind = wire::CommandKind::load, .key = key});
    wire::stamp_cluster(request, kShop);
    EXPECT_EQ(rig.batch({request}).at(0), "");
  }
  void insert(int value, const std::string& key = "") {
    const std::string text = std::to_string(value);
    rig.run({"INSERT INTO t VALUES(" + text + ")"},
            {.stamp = ++now, .key = key.empty() ? text : key});
  }
  std::string values() { return rig.query({"SELECT v FROM t ORDER BY v"}).substr(4); }

  Rig rig;
  std::int64_t now = 1'700'000'000'000;
};

TEST_F(Rewind, every_file_is_stamped_and_no_stamp_enters_the_database) {
  for (const char* form : {"wal", "delete", "vacuum"}) {
    const std::string file = export_file(rig, kShop, form);
    EXPECT_EQ(read_origin(file), (Origin{kShop, true})) << form;
    load(file);
    EXPECT_EQ(rig.database->read_pages(1, 1).value().bytes.substr(72, 20), std::string(20, '\0'));
  }
}

TEST_F(Rewind, forgets_the_keys_of_undone_writes_and_keeps_the_others) {
  const std::string before_any_key = backup();
  insert(1);
  const std::string entry = rig.query({"SELECT entry FROM sqlite_lockstep_keys"});
  const std::string file = backup();
  insert(2);
  load(file);
  EXPECT_EQ(rig.query({"SELECT entry FROM sqlite_lockstep_keys"}), entry);
  for (const int value : {1, 2, 2}) insert(value);
  EXPECT_EQ(values(), " 1 / 2");
  load(before_any_key);
  insert(2);
  EXPECT_EQ(values(), " 2");
}

TEST_F(Rewind, undoing_it_brings_the_keys_back) {
  const std::string earlier = backup();
  insert(1);
  const std::string later = backup();
  load(earlier);
  insert(2);
  load(later);
  insert(1);
  insert(2);
  EXPECT_EQ(values(), " 1 / 2");
}

TEST_F(Rewind, a_retry_of_the_load_undoes_nothing_more) {
  const std::string file = backup();
  load(file, "the load");
  insert(1);
  load(file, "the load");
  insert(1);
  EXPECT_EQ(values(), " 1");
}

TEST_F(Rewind, a_delayed_batch_of_a_write_queue_does_not_run_after_it) {
  insert(1, wire::numbered_key("queue", 1));
  const std::string file = backup();
  insert(2, wire::numbered_key("queue", 2));
  load(file);
  insert(2, wire::numbered_key("queue", 2));
  insert(3, wire::numbered_key("queue", 3));
  EXPECT_EQ(values(), " 1 / 3");
}

TEST_F(Rewind, the_keys_of_a_file_without_a_stamp_can_prove_it) {
  insert(1);
  std::string file = backup();
  clear_origin(file);
  insert(2);
  load(file);
  insert(1);
  insert(2);
  EXPECT_EQ(values(), " 1 / 2");
}

TEST_F(Rewind, a_file_of_another_cluster_keeps_the_keys_however_often_it_is_loaded) {
  Rig other;
  other.run({"CREATE TABLE t(v)"});
  other.run({"INSERT INTO t VALUES(7)"}, {.key = "theirs"});
  insert(1);
  for (int i = 0; i < 2; ++i) {
    load(export_file(other, kOther));
    insert(1);
    EXPECT_EQ(values(), " 7");
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
