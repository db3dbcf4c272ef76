// Output: where results go: standard output, or a file of .output. Knows whether a person sees it.
#pragma once

#include <cstdio>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::shell {

enum class Colour { none, red, bold, faint };

class Output {
 public:
  // On standard output; `colours` is heeded on a terminal only.
  explicit Output(bool colours);
  ~Output();
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  // From now on to the file, which is emptied; "": back to standard output. Errc::io: it cannot be
  // opened, or the last one not be written; then things go to standard output.
  Status redirect(const std::string& path);
  [[nodiscard]] const std::string& path() const { return path_; }

  // Once `stop` is readable, nothing more is written until resume(): a person wants no more of it.
  void watch(int stop) { stop_ = stop; }
  void resume() { muted_ = false; }

  void write(std::string_view text);
  void write(Colour colour, std::string_view text);
  // Errc::io: something since the last call could not be written.
  Status flush();
  // Writes what is buffered. A failure is kept for the next flush().
  void push();

  [[nodiscard]] bool is_terminal() const { return terminal_; }
  [[nodiscard]] bool is_coloured() const { return colours_ && is_terminal(); }

 private:
  std::FILE* file_ = stdout;
  std::string path_;  // "": standard output
  int stop_ = -1;
  int error_ = 0;  // The errno of the first failed write since the last flush().
  bool muted_ = false;
  std::size_t unwatched_ = 0;  // bytes since `stop_` was looked at
  bool terminal_;
  bool colours_;
};

// The text in colour, for a terminal.
std::string in_colour(Colour colour, std::string_view text);

}  // namespace lockstep::shell
