#include "sim/machine/disk/disk_folder.h"

#include <utility>

namespace lockstep::sim {

void carry_out(const FolderOperation& operation, Folder& folder) {
  const auto found = folder.find(operation.name);
  switch (operation.change) {
    case FolderChange::remove:
      if (found != folder.end() && found->second == operation.file) folder.erase(found);
      return;
    case FolderChange::rename:
      std::erase_if(folder, [&](const auto& entry) { return entry.second == operation.file; });
      break;
    case FolderChange::create:
      break;
  }
  folder.insert_or_assign(operation.name, operation.file);
}

}  // namespace lockstep::sim
