// The pages of the applied database, read without SQLite. The applier and the executor both base
// their diffs on them. Every page read from disk is checked against its checksum.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "sql/checksum/wal_format.h"
#include "sql/pages/frame_map.h"
#include "sql/pages/wal_writer.h"
#include "sql/vfs/read_ahead.h"

namespace lockstep::sql {

class PageSums;

// The database after its last committed transaction.
struct PageState {
  std::uint32_t pages = 0;
  // Absent in a database written by release 0.1.0, until its first page transaction.
  std::optional<std::uint64_t> hash;
  std::int64_t last_insert_id = 0;
  std::int64_t rows_affected = 0;
  Term term;                       // Of the last applied entry.
  std::uint64_t transactions = 0;  // Committed since the database was opened.
};

// Failures to read are final: Errc::corrupt or Errc::io.
class AppliedPages {
 public:
  // `frames` describes the WAL. At most `cache_pages` recently used pages are kept in memory.
  AppliedPages(std::unique_ptr<env::File> main, std::unique_ptr<env::File> wal,
               const WalContents& frames, PageState state, std::size_t cache_pages);

  // Any worker.
  [[nodiscard]] PageState state() const;
  // For the executor of `term`. Errc::not_leader: an entry of a later term has been applied, so the
  // page may not fit the ones that the executor has read before.
  Status read_in(Term term, std::uint32_t number, Page& page);
  // The hash of what read_in() would give, if the checksums of the main file have it.
  [[nodiscard]] std::optional<std::uint64_t> known_hash_in(Term term, std::uint32_t number,
                                                           PageSums& sums) const;

  // The rest is for the holder of the writer lock.
  // A page beyond the end of the database reads as zeros.
  Status read(std::uint32_t number, Page& page);
  // The same for a scan, which must not displace the cache. The lock-byte page reads as zeros.
  Status read_uncached(std::uint32_t number, Page& page);
  // Reads a frame of the WAL, published or not.
  Status read_frame(std::uint32_t frame, Page& page);
  // Computes the hash from all pages, bypassing the cache.
  Result<std::uint64_t> compute_hash();
  // `frames` has the page of each frame that follows the known ones, and `newest` has the content
  // of the last of them.
  void advance(const PageState& state, std::span<const std::uint32_t> frames,
               const PageMap& newest);
  // Every frame is in the main file, and the WAL is about to be overwritten.
  void forget_frames();

 private:
  struct Slot {
    std::uint32_t number = 0;  // 0: empty.
    std::unique_ptr<Page> page;
  };

  // Buffers the reads of one worker, under lock_. A checkpoint can make buffered pages of the main
  // file stale, but only those that have a frame, and they are read from the WAL until
  // forget_frames() empties the buffers.
  struct Buffers {
    ReadAhead main;
    ReadAhead wal;
  };

  Status read_cached(std::uint32_t number, Page& page, Buffers& buffers);
  Status read_from_files(std::uint32_t number, Page& page, Buffers& buffers);
  void remember(std::uint32_t number, const Page& page);
  void add_frames(std::span<const std::uint32_t> frames);

  const std::unique_ptr<env::File> main_;
  const std::unique_ptr<env::File> wal_;
  mutable Lock lock_;  // Held across a read, so that the WAL does not restart under it.
  PageState state_;
  FrameMap frame_map_;  // A page without a frame is in the main file.
  std::uint32_t frames_ = 0;
  std::vector<Slot> cache_;  // Direct-mapped.
  Buffers executor_buffers_;
  Buffers applier_buffers_;
};

}  // namespace lockstep::sql
