#include "sql/restore/loose_pieces.h"

#include "base/hash.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

Status read_checked(env::File& file, const LoosePieces::Place& place, std::string& bytes) {
  bytes.resize(place.bytes);
  TRY(env::read_exactly(file, place.offset, bytes));
  if (hash64(bytes) == place.hash) return {};
  return fail(Errc::corrupt,
              "a chunk of the file being loaded failed its checksum in the temporary file");
}

}  // namespace

Result<LoosePieces::Place> LoosePieces::write(std::unique_ptr<env::File>& file,
                                              std::uint64_t offset, std::string_view bytes) {
  if (file == nullptr) {
    TRY_ASSIGN(file, open_nameless(files_));
    file->stay_in_memory();
  }
  TRY(file->write(offset, bytes));
  return Place{.offset = offset, .bytes = bytes.size(), .hash = hash64(bytes)};
}

Status LoosePieces::add(const wire::StagedPiece& piece, std::string_view plain,
                        std::int64_t stamp) {
  Piece added{.plain = {}, .packed = {}, .stamp = stamp};
  TRY_ASSIGN(added.plain, write(plain_, piece.offset, plain));
  if (piece.packed.size() != plain.size()) {
    TRY_ASSIGN(added.packed, write(packed_, packed_bytes_, piece.packed));
  }
  pieces_.push_back(added);
  packed_bytes_ += added.packed.bytes;
  bytes_ += added.plain.bytes + added.packed.bytes;
  files_.temp_space().grew(added.plain.bytes + added.packed.bytes);
  return {};
}

Status LoosePieces::read_plain(const Piece& piece, std::string& bytes) {
  return read_checked(*plain_, piece.plain, bytes);
}

Status LoosePieces::read_as_sent(const Piece& piece, std::string& bytes) {
  return piece.packed.bytes == 0 ? read_plain(piece, bytes)
                                 : read_checked(*packed_, piece.packed, bytes);
}

void LoosePieces::clear() {
  if (plain_ == nullptr) return;
  files_.temp_space().shrank(bytes_);
  pieces_ = {};
  plain_.reset();
  packed_.reset();
  packed_bytes_ = bytes_ = 0;
}

}  // namespace lockstep::sql
