// LoosePieces: pieces of a file to load that are applied and are no rows yet
// (sql/restore/staged_pieces.h says when). They stand in a temporary file, each where it belongs,
// so that the last entry finds the file put together. Nothing of them is durable but the log: while
// there are some, no durable point names an entry beyond the one before them, and a restart comes
// by them again.
//
// Apply lane.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/disk.h"
#include "wire/staged_file.h"

namespace lockstep::sql {

class DatabaseFiles;

class LoosePieces {
 public:
  // Where bytes stand in one of the two files, and their hash.
  struct Place {
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
    std::uint64_t hash = 0;
  };
  struct Piece {
    Place plain;
    Place packed;  // no bytes: it came plain
    std::int64_t stamp = 0;
  };

  // `files` outlives it.
  explicit LoosePieces(DatabaseFiles& files) : files_(files) {}

  // In order, without a gap.
  [[nodiscard]] const std::vector<Piece>& all() const { return pieces_; }
  [[nodiscard]] bool empty() const { return pieces_.empty(); }
  // Has the plain bytes of all of them; null while there are none.
  [[nodiscard]] env::File* file() const { return empty() ? nullptr : plain_.get(); }

  // One more, which begins where the last one ends and unpacks to `plain`. Errc::no_space: it is
  // not added. Any other failure is final.
  Status add(const wire::StagedPiece& piece, std::string_view plain, std::int64_t stamp);
  // Into `bytes`: the piece unpacked; or as its entry had it. Errc::corrupt: that is not what was
  // written there. All failures are final.
  Status read_plain(const Piece& piece, std::string& bytes);
  Status read_as_sent(const Piece& piece, std::string& bytes);
  // Gives their room on the disk back.
  void clear();

 private:
  Result<Place> write(std::unique_ptr<env::File>& file, std::uint64_t offset,
                      std::string_view bytes);

  DatabaseFiles& files_;
  std::vector<Piece> pieces_;
  std::unique_ptr<env::File> plain_;
  // A row holds what the entry held: two libraries need not pack the same bytes alike.
  std::unique_ptr<env::File> packed_;
  std::uint64_t packed_bytes_ = 0;
  std::uint64_t bytes_ = 0;  // in both
};

}  // namespace lockstep::sql
