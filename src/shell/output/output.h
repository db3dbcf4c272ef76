// Output: where results go: standard output, or a file of .output. Knows whether a person sees it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/stream/spool.h"

namespace lockstep::shell {

enum class Colour { none, red, bold, faint };

class Output {
 public:
  // On standard output; `colours` is heeded on a terminal only.
  explicit Output(bool colours);
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  // From now on to the file, which is emptied; "": back to standard output. Errc::io: it cannot be
  // opened, or the last one not be written; then things go to standard output.
  Status redirect(const std::string& path);
  [[nodiscard]] const std::string& path() const { return latest().path; }
  // The number of calls of redirect() so far.
  [[nodiscard]] std::uint64_t redirections() const { return redirections_; }

  // Once `stop` is readable, nothing more is written until resume(): a person wants no more of it.
  void watch(int stop) { stop_ = stop; }
  void resume() { muted_ = false; }

  void write(std::string_view text);
  void write(Colour colour, std::string_view text);
  // For a line that reports success, such as "OK". It is dropped if `quiet` is set.
  void write_status(std::string_view text);
  bool quiet = false;
  // Errc::io: something since the last call could not be written.
  Status flush();
  // Writes what is buffered. A failure is kept for the next flush().
  void push();

  // Reserves a place for text that is not known yet. Later writes and redirections wait in a queue,
  // which spills to a temporary file. A redirection still fails at once if it cannot open its file.
  std::size_t reserve();
  // Carries the queue out up to a reserved place, and lets the next writes go there. Places must
  // be visited in order, and no other may be reserved before release().
  void go_to(std::size_t place);
  // Carries out the rest of the queue. Errc::io: a file of the queue could not be written.
  Status release();
  // Whether the file may still get text at a reserved place or from the queue.
  [[nodiscard]] bool is_unfinished(const std::string& path) const;

  [[nodiscard]] bool is_terminal() const { return latest().is_terminal; }
  [[nodiscard]] bool is_coloured() const { return colours_ && is_terminal(); }

 private:
  struct Target {
    std::string path;  // It is empty for standard output.
    // A regular file is closed while it waits in the queue, so that there can be any number.
    std::unique_ptr<std::FILE, int (*)(std::FILE*)> file{nullptr, std::fclose};
    bool is_terminal = false;
    std::size_t place = 0;  // In the queue.
  };

  static Target standard_output();
  static Result<Target> open(const std::string& path);
  [[nodiscard]] const Target& latest() const {
    return is_queueing_ && !queued_targets_.empty() ? queued_targets_.back() : target_;
  }
  [[nodiscard]] std::FILE* file() const { return target_.file ? target_.file.get() : stdout; }
  Status switch_to(Target next);
  void enqueue(std::string_view text);
  void keep_failure(const Status& status);

  Target target_;
  std::uint64_t redirections_ = 0;
  int stop_ = -1;
  int error_ = 0;  // The errno of the first failed write since the last flush().
  bool muted_ = false;
  std::size_t unwatched_ = 0;  // bytes since `stop_` was looked at
  bool colours_;

  bool is_queueing_ = false;
  client::Spool queued_texts_;
  std::deque<Target> queued_targets_;
  std::size_t queued_ = 0;  // These two count texts and targets together.
  std::size_t carried_out_ = 0;
  Status queue_status_;
};

// The text in colour, for a terminal.
std::string in_colour(Colour colour, std::string_view text);

}  // namespace lockstep::shell
