#include "marker_memory.h"

#include <fcntl.h>
#include <unistd.h>

namespace lockstep::library {

void MarkerMemory::update(const client::Marker& marker, bool is_present) {
  if (surroundings_.has_other_root()) return;
  has_marker_ = is_present;
  refusing_file_ = marker.note_against_drops();
  hold_note(marker.note_path());
}

void MarkerMemory::hold_note(const std::string& path) {
  struct stat found{};
  const bool exists = ::stat(path.c_str(), &found) == 0;
  note_path_ = exists ? path : "";
  if (held_note()) {
    if (exists && found.st_dev == note_.device && found.st_ino == note_.inode) return;
    note_.close();
  }
  note_ = {};
  if (!exists) return;
  const client::Descriptor opened(::open(path.c_str(), O_PATH | O_CLOEXEC));
  note_ = opened.id();
  note_.number = ::fcntl(opened.number(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
}

// If the note was deleted too, a file of the program can have both its number and its inode.
std::optional<struct stat> MarkerMemory::held_note() const {
  struct stat found{};
  if (!note_.is_current() || (::fcntl(note_.number, F_GETFL) & O_PATH) == 0 ||
      ::fstat(note_.number, &found) != 0)
    return std::nullopt;
  return found;
}

std::string MarkerMemory::note_against_drops() const {
  const std::optional<struct stat> note = held_note();
  if (note && note->st_nlink > 0 && note->st_size > 0) return note_path_;
  return note && refusing_file_ == note_path_ ? "" : refusing_file_;
}

}  // namespace lockstep::library
