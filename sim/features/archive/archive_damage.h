// ArchiveDamage records which objects of the archive the simulator has deleted or corrupted. A base
// needs nothing from before its first index, so damage stops mattering once a later base exists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "node/archive/objects.h"

namespace lockstep::sim {

class ArchiveDamage {
 public:
  // `name` lacks the prefix of the archive. It may also be that of a mark or a settings record.
  void add(const std::string& name);
  // A node has stored or deleted this object. That ends the damage of a mark.
  void replaced(const std::string& name) { marks_.erase(name); }

  // Whether a damaged base or log object holds a state from `first` to `last`, both included. A
  // part counts as its base. `scope` is the name of a history, or the ID of a cluster.
  [[nodiscard]] bool touches(std::string_view scope, LogIndex first,
                             LogIndex last = LogIndex{UINT64_MAX}) const;
  [[nodiscard]] bool has_settings_of(const std::string& history) const {
    return settings_histories_.contains(history);
  }
  [[nodiscard]] bool has_mark() const { return !marks_.empty(); }
  // How often add() was called.
  [[nodiscard]] std::size_t count() const { return count_; }

 private:
  std::vector<node::ObjectName> objects_;
  std::set<std::string> settings_histories_;
  std::set<std::string> marks_;
  std::size_t count_ = 0;
};

}  // namespace lockstep::sim
