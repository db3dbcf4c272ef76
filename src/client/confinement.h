// Notices that a process has confined itself, as a daemon does after it has opened its database: it
// has entered a chroot, or become another user. Files that it could reach may then be out of reach.
#pragma once

#include <sys/types.h>

namespace lockstep::client {

// The root directory and the effective user that the process had when this object was created.
class Surroundings {
 public:
  Surroundings();

  [[nodiscard]] bool has_other_root() const;
  [[nodiscard]] bool has_other_user() const;

 private:
  dev_t root_device_ = 0;
  ino_t root_inode_ = 0;
  uid_t user_;
};

// Returns the surroundings at the first call, which the SQLite library makes when it is loaded.
const Surroundings& first_surroundings();

// The process has the capability that chroot() needs, or can get it back.
bool may_change_root();

}  // namespace lockstep::client
