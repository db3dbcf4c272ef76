// The client side of systemd's notification protocol (sd_notify(3)): each message is one datagram
// of KEY=VALUE lines, sent to the Unix socket that $NOTIFY_SOCKET names.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::host {

class NotifySocket {
 public:
  // `address` is an absolute path, or "@name" in the abstract namespace; anything else is
  // Errc::invalid. The receiver need not exist yet.
  static Result<std::unique_ptr<NotifySocket>> open(std::string_view address);
  ~NotifySocket();
  NotifySocket(const NotifySocket&) = delete;
  NotifySocket& operator=(const NotifySocket&) = delete;

  // Never blocks. Errc::busy: the receiver's queue is full. Errc::io: any other failure. Any
  // thread.
  [[nodiscard]] Status send(std::string_view message) const;

 private:
  NotifySocket(int fd, std::string_view address) : fd_(fd), address_(address) {}

  const int fd_;
  const std::string address_;
};

}  // namespace lockstep::host
