#include "client/confinement.h"

#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>

namespace lockstep::client {

Surroundings::Surroundings() : user_(::geteuid()) {
  struct stat root{};
  if (::stat("/", &root) != 0) return;
  root_device_ = root.st_dev;
  root_inode_ = root.st_ino;
}

bool Surroundings::has_other_root() const {
  const Surroundings now;
  return now.root_device_ != root_device_ || now.root_inode_ != root_inode_;
}

bool Surroundings::has_other_user() const {
  return ::geteuid() != user_;
}

const Surroundings& first_surroundings() {
  static const Surroundings first;
  return first;
}

bool may_change_root() {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  return ::syscall(SYS_capget, &header, sets.data()) == 0 &&
         (sets[0].permitted & (1U << CAP_SYS_CHROOT)) != 0;
}

}  // namespace lockstep::client
