// What the modes of `lockstep restore` share: the opened archive, the output file, and warnings.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "host/archive/progress_line.h"
#include "host/archive/read_ahead_store.h"
#include "host/archive/restore_options.h"
#include "restore/archive/archive_restore.h"

namespace lockstep::host {

class OpenArchive {
 public:
  // Reads the configuration, and contacts no server.
  static Result<std::unique_ptr<OpenArchive>> open(const std::string& config_path);

  // It shows its progress on progress().
  [[nodiscard]] const restore::ArchiveSource& source() const { return source_; }
  [[nodiscard]] ProgressLine& progress() { return progress_; }
  [[nodiscard]] Duration retention() const { return retention_; }

 private:
  OpenArchive(std::vector<ArchiveStore> connections, std::string prefix, Duration retention);

  ReadAheadStore store_;
  ProgressLine progress_;
  const restore::ArchiveSource source_;
  const Duration retention_;
};

// Creates the file `path` once `fill` has succeeded and the content is durable. Errc::exists: the
// name is taken, or a journal of that name is.
Status write_new_file(const std::string& path, const std::function<Status(env::File&)>& fill);

// Restores the selected point to the new file `path`, stamps it with its origin unless release
// 0.2.0 archived that point, and prints the notes. `listing` is for `options.history`.
Result<restore::ArchiveRestore> restore_to_file(OpenArchive& archive,
                                                restore::ArchiveListing& listing,
                                                const RestoreOptions& options,
                                                const std::string& path);

// Prints a line on standard error, escaped for the terminal.
void print_restore_message(std::string_view text);

}  // namespace lockstep::host
