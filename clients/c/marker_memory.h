// What a process last knew about a database's marker and note. Its open connections go by this once
// a chroot or a change of user has hidden those files. All calls need the lock of process.h.
//
// It keeps a descriptor of the note, which shows whether that refuses DROP TABLE now. A descriptor
// of the folder would show more, but would also let the process out of its chroot.
#pragma once

#include <sys/stat.h>

#include <optional>
#include <string>

#include "client/confinement.h"
#include "client/descriptor.h"
#include "client/paths/marker.h"

namespace lockstep::library {

class MarkerMemory {
 public:
  // The caller has just examined the marker. This does nothing in another root than the first.
  void update(const client::Marker& marker, bool is_present);
  // These record what the process would have written, if the files were not hidden.
  void assume_marker() { has_marker_ = true; }
  void assume_refusal() { has_assumed_refusal_ = true; }

  [[nodiscard]] bool has_marker() const { return has_marker_; }
  [[nodiscard]] bool has_note() const { return !note_path_.empty(); }
  [[nodiscard]] bool has_assumed_refusal() const { return has_assumed_refusal_; }
  // Returns the file that refuses DROP TABLE, or "".
  [[nodiscard]] std::string note_against_drops() const;

 private:
  void hold_note(const std::string& path);
  // Returns nothing if the program has closed the descriptor.
  [[nodiscard]] std::optional<struct stat> held_note() const;

  const client::Surroundings surroundings_;
  bool has_marker_ = false;
  bool has_assumed_refusal_ = false;
  std::string note_path_;      // It is "" if there was no note.
  std::string refusing_file_;  // As of the last update.
  client::DescriptorId note_;  // The process keeps it, because a Database is never destroyed.
};

}  // namespace lockstep::library
