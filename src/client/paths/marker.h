// Reads and writes the marker and its neighbours (marker_format.h). It sends no request.
//
// Any number of processes may do so at once. Each change is one system call, and the state after
// any of them is valid: an empty PATH means the same as a missing one.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::client {

class Marker {
 public:
  enum class Drops : std::uint8_t { allowed, refused };

  // `path` is absolute, and has no symbolic link.
  explicit Marker(std::string path);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const std::string& note_path() const { return note_; }
  // Returns false if PATH is missing or empty. Errc::exists: something else is there.
  // Errc::refused: this user may not examine it. While PATH is unchanged, a repeated call costs one
  // stat().
  Result<bool> is_present();
  // PATH exists, and the effective user may not write it.
  [[nodiscard]] bool is_write_protected() const;
  [[nodiscard]] bool has_note() const;
  // Returns the file that refuses DROP TABLE, or "".
  [[nodiscard]] std::string note_against_drops() const;
  // Fails if the write-ahead log of a former database file lies beside PATH.
  [[nodiscard]] Status check_no_old_log() const;

  // Writes the marker and then the note, and removes PATH-wal. An empty PATH keeps its inode, and
  // so its owner, mode and locks.
  Status write(Drops drops);
  // Does the last two of these steps, as far as this user may.
  void complete() const;
  [[nodiscard]] Status write_note() const;
  // Creates PATH-wal, unless the marker has appeared. It fails only if write() would.
  Status keep_other_sqlites_out();
  // Creates an empty PATH, as opening a database file does.
  [[nodiscard]] Status create_empty() const;
  [[nodiscard]] Status remove_note() const;
  // Removes PATH and the note, unless PATH has been written since the last call of is_present().
  Status remove_stale_files();
  // Calls `action` under an exclusive lock on the note, unless the note is gone by then.
  // Errc::busy: another process has kept the lock for `timeout`.
  [[nodiscard]] Status with_locked_note(Duration timeout,
                                        const std::function<void()>& action) const;

 private:
  [[nodiscard]] std::string spare_note() const;

  std::string path_;
  std::string note_;
  std::optional<struct stat> verified_;  // PATH when its bytes were last found right.
  bool is_settled_ = false;              // Any later change of PATH gives it another ctime.
};

// Returns whether the file begins with these bytes. The preloaded library does not see the read.
Result<bool> file_starts_with(const std::string& path, std::string_view bytes);

// The advice for a database file that lies where a cluster's path should be.
inline constexpr char kHowToLoadFile[] =
    "Stop the programs that use it, and copy it with `sqlite3 'file:FILE?mode=rw' '.backup "
    "copy.db'`. Load the copy with `lockstep -e '.restore copy.db' ADDRESS`, which replaces the "
    "cluster's data. Then move the file away. If you are going back to a file instead, do not load "
    "it, because the cluster may have newer commits. Start the program without `lockstep run`";

}  // namespace lockstep::client
