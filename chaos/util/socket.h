// Socket: a TCP connection with deadlines, for the clients of nodes and agents.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::chaos {

using Deadline = std::chrono::steady_clock::time_point;

class Socket {
 public:
  Socket() = default;
  ~Socket() { close(); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // `address` is numeric. Errc::refused: nobody listens, or nobody answered in time; nothing was
  // sent.
  Status open(const std::string& address, std::uint16_t port, Deadline deadline);
  void close();
  // Open, and nothing came or ended since the last answer.
  [[nodiscard]] bool fresh() const;
  // Errc::io: it broke. Errc::timeout: time is up.
  Status send(std::string_view bytes, Deadline deadline);
  // Appends what comes next to `bytes`; false: the other side ended.
  Result<bool> receive(std::string& bytes, Deadline deadline);

 private:
  Status wait(short events, Deadline deadline) const;
  int descriptor_ = -1;
};

}  // namespace lockstep::chaos
