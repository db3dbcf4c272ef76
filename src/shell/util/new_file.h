// NewFile: a file that is there whole or not at all. It is written beside its place, as NAME.part,
// and moved there once it is complete and on the disk; whatever was there before stays until then.
#pragma once

#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace lockstep::shell {

class NewFile {
 public:
  // `is_private`: nobody but its owner may read it. Errc::io: cannot be created.
  static Result<NewFile> create(const std::string& name, bool is_private = false);
  NewFile(NewFile&& other) noexcept;
  NewFile& operator=(NewFile&&) = delete;
  // Removes what is not complete.
  ~NewFile();

  // Errc::io: the disk takes no more, for the reason in the text.
  Status write(std::string_view bytes);
  // If the old or the new file is a SQLite database, this also removes the old side files.
  Status complete();

 private:
  NewFile(std::string name, std::string path, std::FILE* file)
      : name_(std::move(name)), path_(std::move(path)), file_(file) {}
  [[nodiscard]] std::string part() const { return path_ + ".part"; }
  [[nodiscard]] std::unexpected<Error> failure() const;

  std::string name_;  // The path as the user gave it, which may be a symbolic link.
  std::string path_;
  std::FILE* file_;  // null: complete, or moved from
};

}  // namespace lockstep::shell
