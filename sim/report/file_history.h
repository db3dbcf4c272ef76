// FileHistory: follows the disk events of a trace, to say in what state the file that a violation
// names was: what had not been synced, since when, and what relied on it meanwhile. A list of
// events cannot show this, because the cause is a sync that is missing from it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/trace_event.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class FileHistory {
 public:
  void add(const TraceEvent& event);
  // Sentences about the files of `node` that the violation concerns.
  [[nodiscard]] std::vector<std::string> findings(const Violation& violation,
                                                  const std::string& node) const;

 private:
  using Moment = std::optional<TimePoint>;
  struct File {
    Moment unsynced_since = {};   // The first write after the last sync.
    Moment manifest_synced = {};  // The last sync of the manifest after that write.
    Moment unsynced_name =
        {};  // It got its name then, and the directory has not been synced since.
    Moment sync_failed = {};
    Moment overwritten = {};  // From offset 0, after the last sync of the manifest.
    Moment corrupted = {};
    std::string former_name = {};
  };
  using Files = std::map<std::string, File>;
  struct Disk {
    Files files;
    Files at_power_loss;
    Moment power_loss;
  };

  static void add_disk_event(const TraceEvent& event, Files& files);
  static std::string unsynced_text(const std::string& name, const File& file);

  std::map<std::string, Disk> disks_;
};

}  // namespace lockstep::sim
