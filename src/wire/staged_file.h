// The commands that load a SQLite file or SQL text. Each has one statement.
//
// Short content is in one command of kind `load`: "file", "script" or "replace" (see LoadForm),
// with the content as a blob. Longer content is uploaded in pieces, which the leader spools
// (sql/restore/uploads.h), and a last step loads it. These are of kind `stage`:
//   "piece"    text load, integer offset, integer bytes, blob of those bytes: as they are if it
//              is that long, else compressed
//   "load"     text load, integer bytes, integer hash of the whole file, and with a client's key
//              integer digest
//   "script", "replace"  as "load"
//   "drop"     text load
// `load` names one attempt to load one file, and is never used again. A piece that comes twice does
// no harm. The last step always has a key: the client's, or one made from `load`.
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

enum class LoadForm : std::uint8_t {
  file,              // A SQLite file, which replaces the database.
  script,            // SQL text, which runs against the database.
  replacing_script,  // SQL text, which builds a database that replaces it.
};
struct LoadOptions {
  LoadForm form = LoadForm::file;
  bool transaction = false;
  Duration db_timeout = {};
  std::string key = {};  // Empty: none.
};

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
  std::uint64_t digest = 0;  // For a client's key: it does not depend on where the pieces end.
  LoadOptions options = {};
};
struct StagedDrop {
  std::string_view load;
};
using StagedStep = std::variant<StagedPiece, StagedFile, StagedDrop>;

// The plain bytes: those of the piece itself, or in `room`. Errc::corrupt: it does not unpack.
Result<std::string_view> unpack(const StagedPiece& piece, std::string& room);

std::string encode_load(const LoadOptions& options, std::string_view content);
// Nullopt: the command is not a well-formed one of kind `load`.
std::optional<std::string_view> content_of_load(const Command& command);
// Nullopt: the command is neither of kind `load` nor the last step of an upload.
std::optional<LoadForm> load_form(const Command& command);
// As digest_of(), but equal for two uploads of the same content. `command` is `bytes`, decoded.
std::uint64_t request_digest(const Command& command, std::string_view bytes);

std::string encode_staged(const StagedStep& step);
// Nullopt: it is none of these.
std::optional<StagedStep> staged_step(const Command& command);
// Nullopt: these are not the bytes of a command that is a piece. Its views point into them.
std::optional<StagedPiece> piece_in(std::string_view bytes);

}  // namespace lockstep::wire
