// The names of a simulated disk (sim/machine/disk/disk.h), and the operations on them that no sync
// of the folder has made durable yet.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "sim/machine/disk/disk_file.h"

namespace lockstep::sim {

using FilePtr = std::shared_ptr<FileImage>;
using Folder = std::map<std::string, FilePtr, std::less<>>;

enum class FolderChange : std::uint8_t { create, remove, rename };

struct FolderOperation {
  FolderChange change;
  std::string name;  // of `rename`: the new one
  FilePtr file;
};

// What the operation does to the durable folder. Legal: the operations it builds on were lost, so
// the file may stand under another name or nowhere.
void carry_out(const FolderOperation& operation, Folder& folder);

}  // namespace lockstep::sim
