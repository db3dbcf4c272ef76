#include "sim/features/undo/undo_files.h"

#include "base/check.h"

namespace lockstep::sim {

std::string whole_file(env::File& file) {
  std::string bytes(file.size().value(), '\0');
  CHECK(env::read_exactly(file, 0, bytes).has_value());
  return bytes;
}

Result<std::unique_ptr<env::File>> MemoryUndoFiles::open(const std::string& name) {
  TRY_ASSIGN(auto file, disk_.open(name, env::OpenMode::create));
  if (const auto moved = paths_.extract(name)) {
    TRY(file->truncate(0));
    TRY(file->write(0, MemoryFiles::read(moved.mapped())));
  }
  return file;
}

std::string MemoryUndoFiles::path_of(const std::string& name) {
  if (!paths_.contains(name)) paths_.emplace(name, databases_.add(whole_file(*open(name).value())));
  return paths_.at(name);
}

Result<std::string> MemoryUndoFiles::keep(const std::string& name, const std::string& suffix) {
  TRY(disk_.rename(name, name + suffix));
  return name + suffix;
}

Status MemoryUndoFiles::write_output(const std::string& path,
                                     const std::function<Status(env::File&)>& fill) {
  TRY_ASSIGN(const auto file, open(path));
  return fill(*file);
}

}  // namespace lockstep::sim
