// GapCauses decides whether something that happened in the run explains a gap in the change feed.
// docs/guide/changes.md allows two causes: the change log has outgrown retention_bytes, or a commit
// ran under the small quota of a full disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::sim {

class GapCauses {
 public:
  explicit GapCauses(std::uint64_t retention_bytes) : retention_bytes_(retention_bytes) {}

  // A leader has proposed a commit at this index.
  void proposed(std::uint64_t index, bool lacks_space);

  // Whether the commit at `index` may have a GAP event with this error.
  [[nodiscard]] bool explains_incomplete(std::uint64_t index, std::string_view error) const;
  // A commit after index `after` was removed from the log. Returns false if there is no cause. If
  // only the log's size can be one, objection_at() judges that later.
  bool note_removal(std::uint64_t after);
  // Call it for each committed index in order, with the database at that index. Returns a sentence
  // about a removal that came too early, or "".
  std::string objection_at(std::uint64_t index, const std::function<std::string()>& database_file);

 private:
  [[nodiscard]] bool has_small_retention() const;

  std::uint64_t retention_bytes_;
  std::uint64_t newest_ = 0;
  std::set<std::uint64_t> without_space_;
  // An index by which a removal had happened, and the highest `after` of such removals.
  std::map<std::uint64_t, std::uint64_t> removals_;
  // The bytes that had ever been added to the log, at the indexes that `removals_` names.
  std::map<std::uint64_t, std::uint64_t> added_;
};

}  // namespace lockstep::sim
