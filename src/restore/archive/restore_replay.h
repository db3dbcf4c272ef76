// Replay copies a base into a file and applies the log to it, in bounded memory.
//
// A base is copied during writes, so its pages belong to different indexes. Diffs are byte ranges,
// and applying all that were committed since the copy began gives each byte its last value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "restore/archive/restore_log.h"

namespace lockstep::restore {

struct ReplayedTransaction {
  LogIndex first;  // Its first entry.
  LogIndex last;   // The entry that commits it.
  WallTime time;
  bool from_scratch = false;
  std::vector<std::uint32_t> pages = {};       // The numbers of the changed pages. They may repeat.
  std::optional<std::uint32_t> requests = {};  // Releases before 0.5.0 did not count them.
};

class ReplayObserver {
 public:
  virtual ~ReplayObserver() = default;
  // The two are called before and after the file is changed. An error ends the replay.
  virtual Status before(const ReplayedTransaction& transaction) = 0;
  virtual Status after(const ReplayedTransaction& transaction) = 0;
};

// Damage is Errc::corrupt. After any error the object must not be used again.
class Replay {
 public:
  Replay(const node::ArchiveHistory& history, ArchiveReader& reader, env::File& out)
      : history_(history), reader_(reader), out_(out) {}

  // Replaces the content of the file, once. The next entry to apply is the one after `base.first`.
  Status copy_base(const node::ObjectName& base);
  // Applies the entry after at().index.
  Status apply(const node::ArchivedEntry& entry);
  // Checks every page against the hash that the cluster had at at().index.
  Status verify();

  void observe(ReplayObserver& observer) { observer_ = &observer; }
  [[nodiscard]] const RestoredDatabase& at() const { return at_; }

 private:
  // The unfinished transaction, which may yet be abandoned or end after the restore point.
  struct Run {
    ReplayedTransaction transaction;
    std::uint64_t bytes = 0;
    std::vector<Blob> entries = {};  // Empty if the run is too large. It is then read again.
  };

  Result<std::string> read_part(const node::ObjectName& base, const node::ObjectName& part);
  Status apply_entry(const node::ArchivedEntry& entry);
  Status commit(const wire::PageEntry& last);
  Status patch_earlier_entries();
  Status patch(const Blob& entry);
  Status patch(const wire::PageEntry& entry);
  Status resize(std::uint32_t pages);
  [[nodiscard]] Status malformed() const;

  const node::ArchiveHistory& history_;
  ArchiveReader& reader_;
  env::File& out_;
  ReplayObserver* observer_ = nullptr;
  RestoredDatabase at_;
  bool is_usable_ = false;  // A base has been copied, and every entry since has been applied.
  std::uint32_t file_pages_ = 0;
  std::optional<Run> run_;
};

}  // namespace lockstep::restore
