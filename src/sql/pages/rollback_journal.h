// The rollback journal of the executor's connection. SQLite copies each page into the journal
// before it changes the page, but the overlay still has that content under its top layer. The
// journal therefore stores only the page's number if the bytes are equal.
//
// It behaves like any file, whatever is written. It saves space only for SQLite's layout: a header
// of 512 bytes, then records of a page number, a page and a checksum. Executor's worker only.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "sql/pages/overlay.h"
#include "sql/vfs/scratch_file.h"

namespace lockstep::sql {

// Failures are the overlay's.
class RollbackJournal final : public env::File {
 public:
  // The first `copied_pages` pages are copied without a comparison, which could cost a read.
  // `files` and `overlay` outlive it, and it must be empty when the overlay pushes a layer.
  RollbackJournal(DatabaseFiles& files, Overlay& overlay, std::size_t copied_pages);

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override;
  Status write(std::uint64_t offset, std::string_view bytes) override;
  Status sync() override { return {}; }
  // Errc::invalid unless `size` is 0.
  Status truncate(std::uint64_t size) override;
  Result<std::uint64_t> size() override { return size_; }

 private:
  // The stored bytes at an offset of the journal.
  struct Place {
    bool is_page = false;
    std::uint64_t offset = 0;  // In `pages_` or in `words_`.
    std::size_t bytes = 0;     // Up to the end of the field.
  };

  static Place place_of(std::uint64_t offset);
  Status read_page(std::uint64_t record, Page& page);
  Status write_page(std::uint64_t offset, std::string_view bytes, bool is_appended);

  Overlay& overlay_;
  const std::size_t copied_pages_;
  // The header, and for each record its page number, its checksum, and the page that it refers to.
  ScratchFile words_;
  ScratchFile pages_;  // By record. A page that is here takes precedence over a reference.
  std::uint64_t size_ = 0;
};

}  // namespace lockstep::sql
