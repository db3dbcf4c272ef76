// FetchWindow: how many chunks of a snapshot may be requested and not yet stored. Chunks share a
// connection with heartbeats, so the window grows only while they do not queue up, as in TCP Vegas.
// It also never holds more uncompressed bytes than the link has been seen to carry in half an
// election timeout, because incompressible chunks may follow tiny ones.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace lockstep::node {

class FetchWindow {
 public:
  // When a chunk was requested, and how many bytes had arrived by then.
  struct Mark {
    TimePoint at{};
    std::uint64_t received = 0;
  };

  // With an `election_timeout` of zero, the window keeps its smallest size.
  FetchWindow(std::uint32_t chunk_bytes, Duration election_timeout);

  [[nodiscard]] std::size_t chunks() const { return halves_ / 2; }
  [[nodiscard]] Mark mark(TimePoint now) const { return {now, received_}; }
  // A chunk that was first requested at `asked` has arrived, and had `bytes` on the wire.
  void arrived(TimePoint now, Mark asked, std::uint64_t bytes);

 private:
  std::uint32_t chunk_bytes_;
  Duration election_timeout_;
  std::size_t halves_;  // The window, in half chunks.
  std::uint64_t received_ = 0;
  Duration fastest_ = Duration::max();
};

}  // namespace lockstep::node
