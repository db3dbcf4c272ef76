#include "shell/output/output.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "shell/util/side_files.h"

namespace lockstep::shell {

std::string in_colour(Colour colour, std::string_view text) {
  constexpr const char* kCodes[] = {"", "\x1b[31m", "\x1b[1m", "\x1b[2m"};
  if (colour == Colour::none) return std::string(text);
  return kCodes[static_cast<int>(colour)] + std::string(text) + "\x1b[0m";
}

Output::Output(bool colours) : terminal_(::isatty(STDOUT_FILENO) == 1), colours_(colours) {}

Output::~Output() {
  if (file_ != stdout) std::fclose(file_);
}

Status Output::redirect(const std::string& path) {
  Status written = flush();
  if (file_ != stdout && std::fclose(file_) != 0 && written)
    written = fail(Errc::io, "cannot write " + path_ + ": " + std::strerror(errno));
  file_ = stdout;
  path_.clear();
  terminal_ = ::isatty(STDOUT_FILENO) == 1;
  if (path.empty()) return written;
  const auto open = [&]() -> Status {
    std::FILE* file = std::fopen(path.c_str(), "we");
    if (file == nullptr)
      return fail(Errc::io, "cannot write " + path + ": " + std::strerror(errno));
    file_ = file;
    return {};
  };
  TRY(is_database_file(path) ? replace_database(path, open) : open());
  path_ = path;
  terminal_ = ::isatty(::fileno(file_)) == 1;
  return written;
}

void Output::write(std::string_view text) {
  constexpr std::size_t kWatchedEvery = 4096;
  unwatched_ += text.size();
  if (stop_ >= 0 && unwatched_ >= kWatchedEvery) {
    unwatched_ = 0;
    pollfd entry{stop_, POLLIN, 0};
    muted_ = muted_ || ::poll(&entry, 1, 0) == 1;
  }
  if (muted_) return;
  if (std::fwrite(text.data(), 1, text.size(), file_) != text.size() && error_ == 0) error_ = errno;
}

void Output::write(Colour colour, std::string_view text) {
  write(is_coloured() ? in_colour(colour, text) : text);
}

void Output::push() {
  if (std::fflush(file_) != 0 && error_ == 0) error_ = errno;
}

Status Output::flush() {
  push();
  if (error_ == 0 && std::ferror(file_) == 0) return {};
  const std::string why = std::strerror(error_ != 0 ? std::exchange(error_, 0) : EIO);
  std::clearerr(file_);
  return fail(Errc::io, "cannot write " + (path_.empty() ? "the output" : path_) + ": " + why);
}

}  // namespace lockstep::shell
