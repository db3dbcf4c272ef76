// InputFile reads a file that the user names, as people really save it: gzip is decompressed, and
// text that begins with a UTF-8 or UTF-16 byte order mark becomes UTF-8 without the mark. Other
// bytes pass through unchanged, so the caller still has to check that they are valid UTF-8.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::shell {

class InputFile {
 public:
  // Fails with Errc::io if the file cannot be opened.
  static Result<InputFile> open(const std::string& path);
  // Reads from a duplicate of `descriptor`. Errors refer to it as `name`.
  static Result<InputFile> adopt(int descriptor, const std::string& name);
  InputFile(InputFile&&) noexcept;
  InputFile& operator=(InputFile&&) noexcept;
  ~InputFile();

  // Returns the next chunk, which is valid until the next call and is empty only at the end of the
  // file. On a pipe it returns what has arrived. Fails with Errc::io on a read error and with
  // Errc::invalid on truncated or corrupt gzip or UTF-16 data.
  Result<std::string_view> next();

  [[nodiscard]] int descriptor() const;
  // The size on disk, or 0 for a pipe.
  [[nodiscard]] std::uint64_t size() const;
  // The number of bytes read from the disk since the previous call.
  std::uint64_t take_progress();
  // Whether the chunks differ from the bytes on disk. It is known after the first next().
  [[nodiscard]] bool is_converted() const;

 private:
  struct State;
  explicit InputFile(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

// Replaces a leading ~ or ~user with that home directory, as a Unix shell does.
std::string expand_home(const std::string& path);

// The end of an error message about text in another encoding.
inline constexpr const char* kNotUtf8 =
    "is not valid UTF-8; convert the text first, for example with iconv -f WINDOWS-1252 -t UTF-8";

}  // namespace lockstep::shell
