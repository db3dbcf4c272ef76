// ImportSource: a folder of another program (migration/source.h), which must not run on it: it is
// kept from starting as far as its own locks allow, and found out if it did.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "migration/source.h"

namespace lockstep::host {

class ImportSource final : public migration::Source {
 public:
  // Errc::busy: somebody has it open. Errc::not_found, invalid: it cannot be read.
  // The folder of an rqlite node.
  static Result<std::unique_ptr<ImportSource>> open_folder(const std::string& path);
  // The folder that a SQLite file is in, whose files beside it belong to it; by its whole path.
  static Result<std::unique_ptr<ImportSource>> open_file(const std::string& path);
  ~ImportSource() override;
  ImportSource(const ImportSource&) = delete;
  ImportSource& operator=(const ImportSource&) = delete;

  Result<std::vector<std::string>> list(const std::string& folder) override;
  Result<std::unique_ptr<env::File>> open(const std::string& path) override;

  // Errc::busy: the locked file was written meanwhile, and what was read may be of two states.
  [[nodiscard]] Status check_unchanged() const;

 private:
  // What a write to a file, or to its write-ahead file, does not leave as it was.
  using Marks = std::vector<std::int64_t>;
  ImportSource(std::string folder, std::string locked, int lock_fd);
  [[nodiscard]] Marks marks() const;

  const std::string folder_;
  const std::string locked_;  // the file that is locked
  const int lock_fd_;
  const Marks marks_;
};

}  // namespace lockstep::host
