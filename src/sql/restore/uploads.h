// Collects the chunks of files that are uploaded to the leader (wire/staged_file.h) in temporary
// files. Chunks never enter the log, so an upload is lost when the leader changes. Executor's
// worker only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "sql/result.h"
#include "sql/vfs/scratch_file.h"
#include "wire/staged_file.h"

namespace lockstep::sql {

class Uploads {
 public:
  static constexpr std::size_t kUploadsMax = 8;
  // An upload is dropped after this many calls of age() without a chunk.
  static constexpr unsigned kAgeMax = 8;

  // `files` outlives it.
  explicit Uploads(DatabaseFiles& files) : files_(files) {}

  // Returns a result without statements, or with an error (sql/load_errors.h). A chunk that
  // comes twice is ignored. Errc::io is final.
  Result<CommandResult> add(const wire::StagedPiece& piece, const wire::Room& room);
  void drop(std::string_view name);
  [[nodiscard]] bool empty() const { return uploads_.empty(); }
  // Returns whether any upload is left.
  bool age();
  // Removes the upload and returns its content; null if it is missing or incomplete.
  std::unique_ptr<env::File> take(const wire::StagedFile& file);

 private:
  struct Upload {
    std::unique_ptr<ScratchFile> file;
    std::uint64_t bytes = 0;
    std::uint64_t hash = 0;
    unsigned age = 0;
  };

  DatabaseFiles& files_;
  std::map<std::string, Upload, std::less<>> uploads_;
};

}  // namespace lockstep::sql
