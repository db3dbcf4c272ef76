// Reads the objects of an archive for a restore. Every kind of damage becomes Errc::corrupt, so
// that callers can tell it from an outage or a wrong encryption key and try other objects.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "restore/archive/restore.h"

namespace lockstep::restore {

class ArchiveReader {
 public:
  ArchiveReader(ReadObject read, RestoreHooks hooks)
      : read_(std::move(read)), hooks_(std::move(hooks)) {}

  Result<std::string> read_body(const node::ObjectName& object);
  // Reads a `log` or `base` object.
  Result<node::ArchivedLog> read_log(const node::ObjectName& object);
  void expect(const node::ObjectName& object) const;
  [[nodiscard]] Status report(const RestoreProgress& progress) const;
  // What is wrong with each object that was found damaged, by its name. It is not read again.
  [[nodiscard]] const std::map<std::string, std::string>& damage() const { return damage_; }

 private:
  std::unexpected<Error> damaged(const std::string& name, std::string why);

  const ReadObject read_;
  const RestoreHooks hooks_;
  std::map<std::string, std::string> damage_;
};

// Returns consecutive entries from whichever intact objects have them, and checks that objects
// agree where they overlap.
class LogCursor {
 public:
  // Objects with entries up to `expected_end` are announced before they are read.
  LogCursor(const node::ArchiveHistory& history, ArchiveReader& reader, LogIndex after,
            LogIndex expected_end = {})
      : history_(history), reader_(reader), index_(after), expected_end_(expected_end) {}

  // Errc::corrupt: no intact object has the entry, or two differ.
  Result<node::ArchivedEntry> next();

 private:
  Status load(const node::ObjectName& object);
  void announce();

  const node::ArchiveHistory& history_;
  ArchiveReader& reader_;
  LogIndex index_;
  const LogIndex expected_end_;
  std::size_t object_ = 0;     // The next to load.
  std::size_t announced_ = 0;  // The next to announce.
  std::map<LogIndex, node::ArchivedEntry> loaded_;
  std::optional<LogIndex> forked_;
  // The damaged object that reaches furthest.
  LogIndex damaged_until_;
  std::string damage_;
};

// Whether the entry ends a transaction. A malformed entry counts as one.
bool commits_transaction(const node::ArchivedEntry& entry);

}  // namespace lockstep::restore
