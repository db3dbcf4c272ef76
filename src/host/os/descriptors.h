// The descriptors that the system lets this process have, and who may use them up: never those
// who come from outside, so that files can always be opened.
#pragma once

#include <cstdint>
#include <mutex>
#include <vector>

namespace lockstep::host {

// What is left by clients and links is for files.
struct DescriptorShares {
  std::size_t clients = 0;     // connections to the HTTP port
  std::size_t links = 0;       // connections to the Raft port
  std::size_t spools = 0;      // files of responses that wait for their clients
  std::size_t temp_files = 0;  // that reads share
};
// `descriptors`: as many as the process may have open. At least one client and link.
DescriptorShares share_descriptors(std::uint64_t descriptors);
// With the limit that holds now.
DescriptorShares share_descriptors();

// A few descriptors kept open for the moment when there are none: whoever needs one then takes
// one of these. Any thread.
class SpareDescriptors {
 public:
  explicit SpareDescriptors(std::size_t count);
  ~SpareDescriptors();
  SpareDescriptors(const SpareDescriptors&) = delete;
  SpareDescriptors& operator=(const SpareDescriptors&) = delete;

  // `open` returns a descriptor, or less than zero and errno. Where that says that there are none,
  // it is called again with one more to be had, while spares last.
  template <class Open>
  int open(Open open) {
    int fd = open();
    while (fd < 0 && spend()) fd = open();
    if (fd >= 0) restock();
    return fd;
  }

 private:
  // Closes a spare if errno, which stays as it is, says that this would help.
  bool spend();
  // Descriptors may be had again.
  void restock();

  const std::size_t count_;
  std::mutex mutex_;
  std::vector<int> spares_;
};

}  // namespace lockstep::host
