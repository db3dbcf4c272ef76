// The oracle believes the bytes of an automatic backup, and not its label.
#include "sim/features/backup/upload_oracle.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

#include "sim/machine/disk/disk.h"
#include "sql/local_writer.h"

namespace lockstep::sim {
namespace THIS_FILE {

class Uploads : public testing::Test {
 protected:
  void SetUp() override {
    SimDisk disk{Rng(1)};
    const auto database = sql::Database::open(disk, {}).value();
    sql::LocalWriter writer(*database);
    writer.on_entry = [this](const raft::Entry& entry) { log_[entry.index] = entry; };
    for (const char* sql : {"CREATE TABLE t(v)", "INSERT INTO t VALUES(1)", "UPDATE t SET v = 2"}) {
      wire::CommandWriter command(wire::CommandKind::execute, false, false, {});
      command.statement(sql);
      std::string bytes = command.take();
      wire::stamp_command(bytes, {});
      ASSERT_TRUE(writer.write(bytes));
      ASSERT_TRUE(database->checkpoint(sql::Checkpoint::beside_writer));
      files_[database->status().applied.value] = disk.contents(sql::kMainName).value();
    }
  }
  void store(std::uint64_t state, const std::string& id, std::uint64_t labelled) {
    oracle_.stored(
        {}, {.form = {}, .bytes = files_.at(state), .cluster = "c", .id = id, .index = {labelled}},
        LogIndex{3});
  }
  std::string verdict() {
    oracle_.judge({}, "c",
                  [this](LogIndex index) { return log_.contains(index) ? &log_[index] : nullptr; },
                  {});
    return violations_.any() ? violations_.first()->rule : "";
  }

  static constexpr const char* kDiffers = "backup differs from the committed state";
  std::map<LogIndex, raft::Entry> log_;
  std::map<std::uint64_t, std::string> files_;
  Violations violations_;
  UploadOracle oracle_{violations_};
};

TEST_F(Uploads, a_backup_has_the_state_of_its_label_or_admits_a_later_one) {
  store(2, "two", 2);
  store(3, "two+", 2);
  oracle_.claimed({}, "n1", "c", "two", LogIndex{2});
  EXPECT_EQ(verdict(), "");
}

TEST_F(Uploads, an_older_state_under_a_new_label_is_found) {
  store(2, "three", 3);
  EXPECT_EQ(verdict(), kDiffers);
}

TEST_F(Uploads, a_later_state_under_an_exact_label_is_found) {
  store(3, "two", 2);
  EXPECT_EQ(verdict(), kDiffers);
}

TEST_F(Uploads, a_leader_that_takes_an_old_backup_for_current_is_found) {
  store(2, "two", 2);
  oracle_.claimed({}, "n1", "c", "two", LogIndex{3});
  EXPECT_EQ(verdict(), kDiffers);
}

TEST_F(Uploads, a_current_backup_must_have_been_stored) {
  oracle_.claimed({}, "n1", "c", "two", LogIndex{2});
  EXPECT_EQ(verdict(), "backup status is wrong");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
