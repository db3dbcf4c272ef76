// A database file that is too long for one command, as many: its pieces, in order, which the
// leader puts aside, and then one that has the file loaded (sql/restore/uploads.h). Each is
// a command of kind `stage` with one statement:
//   "piece"  text load, integer offset, integer bytes, blob of those bytes: as they are if it
//            is that long, else compressed
//   "load"   text load, integer bytes, integer hash of the whole file
//   "drop"   text load
// `load` names one attempt to load one file: nobody gives that name a second time. A piece that
// comes twice does no harm; "load" has a key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "wire/command.h"

namespace lockstep::wire {

// Of a piece, plain.
inline constexpr std::uint32_t kStagedPieceMax = 1u << 20;

struct StagedPiece {
  std::string_view load;
  std::uint64_t offset = 0;
  std::uint32_t bytes = 0;
  std::string_view packed = {};
};
struct StagedFile {
  std::string_view load;
  std::uint64_t bytes = 0;
  std::uint64_t hash = 0;  // of all pieces in order, each by hash64() with what came before as seed
};
struct StagedDrop {
  std::string_view load;
};
using StagedStep = std::variant<StagedPiece, StagedFile, StagedDrop>;

// The plain bytes: those of the piece itself, or in `room`. Errc::corrupt: it does not unpack.
Result<std::string_view> unpack(const StagedPiece& piece, std::string& room);

// Commands.
std::string encode_staged(const StagedStep& step);
// Nullopt: it is none of these.
std::optional<StagedStep> staged_step(const Command& command);
// Nullopt: these are not the bytes of a command that is a piece. Its views point into them.
std::optional<StagedPiece> piece_in(std::string_view bytes);

}  // namespace lockstep::wire
