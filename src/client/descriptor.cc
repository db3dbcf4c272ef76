#include "client/descriptor.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace lockstep::client {

bool DescriptorId::is_current() const {
  struct stat found{};
  return number >= 0 && ::fstat(number, &found) == 0 && found.st_dev == device &&
         found.st_ino == inode;
}

void DescriptorId::close() const {
  if (is_current()) ::close(number);
}

Descriptor::Descriptor(int number) {
  if (number >= 0 && number <= STDERR_FILENO) {
    const int standard = number;
    number = ::fcntl(standard, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    ::close(standard);
  }
  struct stat found{};
  if (number >= 0 && ::fstat(number, &found) == 0) id_ = {number, found.st_dev, found.st_ino};
}

}  // namespace lockstep::client
