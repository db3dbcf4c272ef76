// Collects the chunks of files that are uploaded to the leader (wire/staged_file.h) in temporary
// files. Chunks never enter the log, so an upload is lost when the leader changes. Executor's
// worker only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/time.h"
#include "sql/result.h"
#include "sql/vfs/scratch_file.h"
#include "wire/staged_file.h"

namespace lockstep::sql {

// The error of a chunk that comes before its predecessor, or after its upload was dropped.
inline constexpr std::string_view kPieceMissing = "a piece before this one is missing";

class Uploads {
 public:
  // An upload is dropped when no chunk of it has come for this long.
  static constexpr std::int64_t kIdleMsMax = 60'000;

  // `files` outlives it.
  explicit Uploads(DatabaseFiles& files) : files_(files) {}

  // Returns a result without statements, or with an error. A chunk that comes twice is ignored.
  // Errc::io is final.
  Result<CommandResult> add(const wire::StagedPiece& piece, WallTime now, const wire::Room& room);
  void drop(std::string_view name);
  void expire(WallTime now);
  // Removes the upload and returns its content. Errc::invalid: it is missing or incomplete.
  Result<std::unique_ptr<env::File>> take(const wire::StagedFile& file);

 private:
  struct Upload {
    std::unique_ptr<ScratchFile> file;
    std::uint64_t bytes = 0;
    std::uint64_t hash = 0;
    WallTime last_chunk = {};
  };

  DatabaseFiles& files_;
  std::map<std::string, Upload, std::less<>> uploads_;
};

}  // namespace lockstep::sql
