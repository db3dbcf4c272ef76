// The database file as the executor sees it: the applied pages, under layers of pages that it has
// written itself. Writes go to the top layer. The layers below it are sealed into log entries and
// wait to be applied. Nothing reaches the real database, so an overlay can be dropped at any time.
// Executor's worker only.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "sql/pages/applied_pages.h"
#include "sql/vfs/scratch_file.h"

namespace lockstep::sql {

// Failures are those of AppliedPages::read_in() and ScratchFile, and Errc::over_quota from write().
class Overlay final : public env::File {
 public:
  // A layer keeps at most `memory_pages` pages in memory. `files` and `applied` outlive it.
  Overlay(DatabaseFiles& files, AppliedPages& applied, Term term, std::size_t memory_pages);

  // For SQLite, which is shown a database in rollback-journal mode. It writes whole pages only.
  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override;
  Status write(std::uint64_t offset, std::string_view bytes) override;
  Status sync() override { return {}; }
  Status truncate(std::uint64_t size) override;
  Result<std::uint64_t> size() override { return std::uint64_t{pages()} * kPageBytes; }

  [[nodiscard]] std::uint32_t pages() const { return layers_.back().pages; }
  // The number of pages in the top layer.
  [[nodiscard]] std::uint64_t pages_written() const { return layers_.back().file->blocks(); }
  // A write that takes the top layer beyond this many pages is refused. 0: no limit. Pages of
  // zeros, which a deletion leaves, take no space in the temporary file or the log, and count for
  // less.
  void limit_pages_written(std::uint64_t pages) { pages_written_max_ = pages; }
  // So is one that a node would need more than this much memory to commit and apply.
  void limit_memory(std::uint64_t bytes) { memory_bytes_max_ = bytes; }

  // A page as it is now, and as it was before the top layer.
  Status read_page(std::uint32_t number, Page& page) { return read(layers_.size(), number, page); }
  Status read_old_page(std::uint32_t number, Page& page) {
    return read(layers_.size() - 1, number, page);
  }
  Result<std::uint64_t> old_page_hash(std::uint32_t number);
  // Whether the executor's current schema, which has this cookie, is the applied one. Every change
  // raises the cookie, so equal cookies mean that no layer and no open transaction has one.
  Result<bool> is_applied_schema(std::uint32_t cookie);
  // The first page after `number` that the top layer may have changed.
  [[nodiscard]] std::optional<std::uint32_t> next_changed(std::uint32_t number) const;
  // Zeroes the freelist leaves in the top layer. SQLite does not restore them in a rollback, so
  // they may hold rows that were rejected.
  Status erase_free_pages();

  // Starts a new top layer. The old one is needed until the applied database has seen this many
  // transactions (PageState::transactions).
  void push_layer(std::uint64_t transactions);
  // Forgets what the top layer holds.
  void clear_layer();
  // Frees the layers that have been applied.
  void drop_applied_layers();

 private:
  struct Layer {
    std::unique_ptr<ScratchFile> file;
    std::uint32_t pages_before = 0;  // The size of the database under this layer.
    std::uint32_t pages = 0;
    std::uint32_t kept = 0;  // Pages beyond this one are zeros unless the layer has them.
    std::uint64_t transactions = 0;
    std::vector<bool> is_zeroed = {};  // By page: the last write to it was all zeros.
    std::uint64_t zeroed = 0;
  };

  [[nodiscard]] Layer new_layer(std::uint32_t pages) const;
  void note_zeroed(std::uint64_t number, bool is_zeroed);
  // Reads through the lowest `layers` layers.
  Status read(std::size_t layers, std::uint32_t number, Page& page);

  DatabaseFiles& files_;
  AppliedPages& applied_;
  const Term term_;
  const std::size_t memory_pages_;
  std::uint64_t pages_written_max_ = 0;
  std::uint64_t memory_bytes_max_ = UINT64_MAX;
  std::deque<Layer> layers_;                     // Never empty.
  std::optional<std::uint32_t> applied_cookie_;  // As last read.
};

}  // namespace lockstep::sql
