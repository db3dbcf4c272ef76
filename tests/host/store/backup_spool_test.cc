// An automatic backup is uploaded only if its copy is complete.
#include "api/backup/backup_spool.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::api {
namespace THIS_FILE {

class SmallFile final : public env::ScratchFile {
 public:
  Status append(std::string_view bytes) override {
    if (bytes_.size() + bytes.size() > 8) return fail(Errc::no_space, "the disk is full");
    bytes_ += bytes;
    return {};
  }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t bytes) const override {
    return bytes_.substr(offset, bytes);
  }
  void clear() override { bytes_.clear(); }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }

 private:
  std::string bytes_;
};

sql::CommandResult chunk(std::string bytes) {
  sql::Rows rows;
  rows.cells.emplace_back(sql::Bytes{std::move(bytes)});
  sql::CommandResult part;
  part.statements.push_back({.outcome = std::move(rows), .time = {}});
  return part;
}

class Spool : public testing::Test {
 protected:
  BackupSpool spool_{std::make_shared<SmallFile>()};
};

TEST_F(Spool, joins_the_chunks_of_the_last_attempt) {
  EXPECT_TRUE(spool_.take(chunk("old"), true, false));
  spool_.begin();
  EXPECT_TRUE(spool_.take(chunk("ab"), true, false));
  const auto file = spool_.finish(node::Answer{.result = chunk("cd"), .raft_index = {}});
  ASSERT_TRUE(file);
  EXPECT_EQ((*file)->read(0, 100), "abcd");
}

TEST_F(Spool, fails_if_an_error_arrives_in_place_of_a_chunk) {
  sql::CommandResult part;
  part.statements.push_back(sql::error_result("database or disk is full", true));
  EXPECT_FALSE(spool_.take(part, false, false));
  const auto file = spool_.finish(node::Answer{});
  ASSERT_FALSE(file);
  EXPECT_EQ(file.error().text, "database or disk is full");
}

TEST_F(Spool, fails_if_it_was_interrupted_although_the_read_reports_no_error) {
  spool_.end();
  EXPECT_FALSE(spool_.take(chunk("ab"), true, false));
  EXPECT_FALSE(spool_.finish(node::Answer{}));
}

TEST_F(Spool, fails_if_the_last_chunk_does_not_fit) {
  EXPECT_TRUE(spool_.take(chunk("abcdef"), true, false));
  EXPECT_FALSE(spool_.finish(node::Answer{.result = chunk("ghi"), .raft_index = {}}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
