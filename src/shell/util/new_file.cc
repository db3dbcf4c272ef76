#include "shell/util/new_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "shell/util/side_files.h"

namespace lockstep::shell {

Result<NewFile> NewFile::create(const std::string& name, bool is_private) {
  // What is moved there must take the place of neither a link nor a device.
  std::error_code problem;
  const auto found = std::filesystem::status(name, problem);
  if (exists(found) && !is_regular_file(found))
    return fail(Errc::io, "cannot write " + name + ": it is not a regular file");
  const bool is_link = std::filesystem::is_symlink(name, problem);
  if (is_link && !exists(found))
    return fail(Errc::io, "cannot write " + name + ": it is a broken symbolic link");
  const std::string path = is_link ? std::filesystem::canonical(name, problem).string() : name;
  std::FILE* file = std::fopen((path + ".part").c_str(), "we");
  if (file == nullptr)
    return fail(Errc::io, "cannot write " + path + ".part: " + std::strerror(errno));
  NewFile created(name, path, file);
  // Nobody is to read it who could not read the one before.
  const auto mode = is_private ? S_IRUSR | S_IWUSR : static_cast<mode_t>(found.permissions());
  if ((is_private || exists(found)) && ::fchmod(::fileno(file), mode) != 0)
    return created.failure();
  return created;
}

NewFile::NewFile(NewFile&& other) noexcept
    : name_(std::move(other.name_)),
      path_(std::move(other.path_)),
      file_(std::exchange(other.file_, nullptr)) {}

NewFile::~NewFile() {
  if (file_ == nullptr) return;
  std::fclose(file_);
  (void)::unlink(part().c_str());
}

std::unexpected<Error> NewFile::failure() const {
  return fail(Errc::io, "cannot write " + path_ + ": " + std::strerror(errno));
}

Status NewFile::write(std::string_view bytes) {
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_) != bytes.size()) return failure();
  return {};
}

Status NewFile::complete() {
  if (std::fflush(file_) != 0 || ::fsync(::fileno(file_)) != 0) return failure();
  const auto move = [&]() -> Status {
    if (std::rename(part().c_str(), path_.c_str()) != 0) return failure();
    return {};
  };
  TRY(is_database_file(part()) || is_database_file(path_) ? replace_database(name_, move) : move());
  std::fclose(std::exchange(file_, nullptr));
  return {};
}

}  // namespace lockstep::shell
