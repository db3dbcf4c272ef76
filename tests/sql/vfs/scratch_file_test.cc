// A ScratchFile behaves like a string, wherever its blocks are kept.
#include "sql/vfs/scratch_file.h"

#include <gtest/gtest.h>

#include <set>

#include "sql/vfs/vfs.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::uint64_t kBlocks = 40;

std::string read_range(ScratchFile& file, std::uint64_t offset, std::size_t bytes) {
  std::string found(bytes, '?');
  found.resize(file.read(offset, found).value());
  return found;
}

class ScratchFileModel {
 public:
  explicit ScratchFileModel(std::uint64_t seed) : rng_(seed), file_(files_, seed % 7) {}

  void step() {
    if (rng_.chance(1, 20)) disk_.set_full(is_full_ = rng_.chance(1, 3), sim::kCopyOnWrite);
    if (rng_.chance(1, 10))
      truncate(rng_.chance(1, 5) ? 0 : draw(kBlocks));
    else
      write(draw(kBlocks), 1 + draw(4));
    const std::uint64_t offset = draw(kBlocks);
    const std::size_t bytes = draw(kBlocks);
    ASSERT_EQ(file_.size(), model_.size());
    ASSERT_TRUE(read_range(file_, offset, bytes) ==
                model_.substr(std::min<std::size_t>(offset, model_.size()), bytes));
    const std::uint64_t block = rng_.below(kBlocks);
    const auto next = written_.lower_bound(block);
    ASSERT_EQ(file_.has(block), written_.contains(block));
    ASSERT_EQ(file_.next_written(block),
              next == written_.end() ? std::nullopt : std::optional(*next));
    ASSERT_EQ(file_.blocks(), written_.size());
  }

 private:
  // Half of the offsets and lengths are whole blocks.
  std::uint64_t draw(std::uint64_t blocks) {
    return rng_.chance(1, 2) ? rng_.below(blocks) * kPageBytes : rng_.below(blocks * kPageBytes);
  }
  void expect_done(const Status& status) const {
    EXPECT_TRUE(status || (is_full_ && status.error().code == Errc::no_space));
  }
  void write(std::uint64_t offset, std::size_t length) {
    std::string bytes(length, '\0');
    if (rng_.chance(3, 4))
      for (std::size_t at = 0; at < length; at += 61) bytes[at] = static_cast<char>(rng_.next());
    expect_done(file_.write(offset, bytes));
    model_.resize(std::max<std::size_t>(model_.size(), offset + length));
    model_.replace(offset, length, bytes);
    for (auto block = offset / kPageBytes; block * kPageBytes < offset + length; ++block)
      written_.insert(block);
  }
  void truncate(std::uint64_t size) {
    expect_done(file_.truncate(size));
    model_.resize(size);
    written_.erase(written_.lower_bound((size + kPageBytes - 1) / kPageBytes), written_.end());
  }

  Rng rng_;
  sim::SimDisk disk_{Rng(1)};
  DatabaseFiles files_{disk_};
  ScratchFile file_;
  bool is_full_ = false;
  std::string model_;
  std::set<std::uint64_t> written_;
};

TEST(ScratchFiles, behave_like_a_string_also_on_a_full_disk) {
  for (std::uint64_t seed = 0; seed < 28 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ScratchFileModel model(seed);
    for (int i = 0; i < 300 && !HasFailure(); ++i) model.step();
  }
}

TEST(ScratchFiles, use_the_disk_only_beyond_their_memory_and_not_for_zeros) {
  sim::SimDisk disk{Rng(1)};
  DatabaseFiles files(disk);
  {
    ScratchFile file(files, 4);
    ASSERT_TRUE(file.write(0, std::string(std::size_t{4} * kPageBytes, 'x')));
    EXPECT_EQ(disk.operations(), 0U);
    ASSERT_TRUE(
        file.write(std::uint64_t{4} * kPageBytes, std::string(100 * wire::kPageSize, '\0')));
    EXPECT_EQ(files.temp_space().bytes(), 4 * kPageBytes);
    EXPECT_TRUE(disk.names().empty());
  }
  EXPECT_EQ(files.temp_space().bytes(), 0U);
}

// Flips a bit in everything that is written to its files.
class GarblingDisk final : public env::Disk {
 public:
  Result<std::unique_ptr<env::File>> open(std::string_view name, env::OpenMode mode) override {
    TRY_ASSIGN(auto file, below_.open(name, mode));
    return std::make_unique<Handle>(std::move(file));
  }
  Status remove(std::string_view name) override { return below_.remove(name); }
  Status rename(std::string_view from, std::string_view to) override {
    return below_.rename(from, to);
  }
  Status sync_dir() override { return below_.sync_dir(); }
  Result<std::vector<std::string>> list() override { return below_.list(); }

 private:
  struct Handle final : env::File {
    explicit Handle(std::unique_ptr<env::File> file) : below(std::move(file)) {}
    Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
      return below->read(offset, into);
    }
    Status write(std::uint64_t offset, std::string_view bytes) override {
      std::string garbled(bytes);
      garbled.back() ^= 1;
      return below->write(offset, garbled);
    }
    Status sync() override { return below->sync(); }
    Status truncate(std::uint64_t size) override { return below->truncate(size); }
    Result<std::uint64_t> size() override { return below->size(); }
    std::unique_ptr<env::File> below;
  };
  sim::SimDisk below_{Rng(1)};
};

TEST(ScratchFiles, detect_damage_to_what_they_spilled) {
  GarblingDisk disk;
  DatabaseFiles files(disk);
  ScratchFile file(files, 1);
  std::string bytes(2 * wire::kPageSize, 'x');
  ASSERT_TRUE(file.write(0, bytes));
  EXPECT_EQ(read_range(file, 0, 3), "xxx");
  const auto got = file.read(0, bytes);
  ASSERT_FALSE(got);
  EXPECT_EQ(got.error().code, Errc::io);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
