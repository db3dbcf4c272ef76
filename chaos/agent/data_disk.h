// DataDisk: the folder in whose subfolder `data` a node keeps its data, and what can happen to it.
// If the machine lets us, it is an ext4 of its own in a loop device, whose power can be cut: the
// kernel's shutdown call drops what was not synced. The image lies in memory and all mounts are in
// the mount namespace of this process, so nothing outlasts it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"

namespace lockstep::chaos {

class DataDisk {
 public:
  // `folder` is made if it is not there, and belongs to `uid` afterwards.
  DataDisk(std::string folder, std::optional<unsigned> uid)
      : folder_(std::move(folder)), uid_(uid) {}
  ~DataDisk();
  DataDisk(const DataDisk&) = delete;
  DataDisk& operator=(const DataDisk&) = delete;

  Status prepare();
  // Mounts an ext4 of so many bytes at the folder, which is empty then. Precondition: the process
  // has a mount namespace of its own. Errc::io: this machine cannot.
  Status mount_own(std::uint64_t bytes);
  [[nodiscard]] bool own() const { return !image_.empty(); }

  // These need own(); Errc::refused without.
  // Nothing reaches the disk any more, not even what was written before and not synced.
  Status cut_power();
  // After cut_power(), once the node is gone: mounts the disk again. "what was not synced is gone",
  // or Errc::corrupt if it is not, and the cut was none.
  Result<std::string> restore_power();
  // The file system turns read-only under its writers, as after an error; shown by a write of ours.
  Status refuse_writes();
  // After either, once the node is gone.
  Status mount_again();
  // It was made to fail, and has not been mounted again.
  [[nodiscard]] bool out_of_order() const { return out_of_order_; }
  // "no space left": shown by a write of our own.
  Result<std::string> fill();
  Result<std::string> make_room();

  // While the node is down. All its data is removed.
  Result<std::string> wipe();
  // One bit flips in each page of the database.
  Result<std::string> rot(std::uint64_t seed);
  // Keeps a copy of all its data,
  Result<std::string> copy();
  // which takes the place of the data, durably. Errc::not_found: there is none.
  Result<std::string> roll_back();
  void drop_copy();

 private:
  Status demand_own() const;
  Status mount_image();
  Status write_canary(char letter, bool sync);
  bool take_rest(int filler) const;
  [[nodiscard]] std::string older() const { return folder_ + "/older"; }
  [[nodiscard]] std::string canary() const { return folder_ + "/lost+found/canary"; }
  [[nodiscard]] std::string filler() const { return folder_ + "/lost+found/filler"; }

  const std::string folder_;
  const std::optional<unsigned> uid_;
  std::string image_;  // file behind the loop device; "": the folder is a plain one
  bool out_of_order_ = false;
  int kept_ = -1;  // holds that file
};

}  // namespace lockstep::chaos
