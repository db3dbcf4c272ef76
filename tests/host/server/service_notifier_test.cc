#include "host/server/service_notifier.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>

#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

class ServiceNotifierTest : public testing::Test {
 protected:
  ~ServiceNotifierTest() override { ::close(fd_); }

  void bind() {
    sockaddr_un place{};
    place.sun_family = AF_UNIX;
    std::ranges::copy(path_, place.sun_path);
    ASSERT_EQ(::bind(fd_, reinterpret_cast<const sockaddr*>(&place), sizeof place), 0);
  }
  ServiceNotifier& open(const std::string& address) {
    return notifier_.emplace(loop_, log_,
                             ServiceNotifier::Options{.address = address,
                                                      .status = [this] { return status_; },
                                                      .is_reloading = [this] { return busy_; },
                                                      .interval = milliseconds(5)});
  }
  // Does not run the event loop. Empty if nothing arrives in time.
  std::string receive(int timeout_ms) {
    pollfd ready{.fd = fd_, .events = POLLIN, .revents = 0};
    std::array<char, 4096> bytes{};
    if (::poll(&ready, 1, timeout_ms) != 1) return "";
    return {bytes.data(), static_cast<std::size_t>(::recv(fd_, bytes.data(), bytes.size(), 0))};
  }
  // The next message that is not an extension of the timeout.
  std::string next() {
    std::string message;
    run_until(loop_, [&] {
      message = receive(0);
      return !message.empty() && !message.starts_with("EXTEND_");
    });
    return message;
  }
  bool is_silent() {
    run_for(loop_, milliseconds(40));
    return receive(0).empty();
  }

  TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/notify";
  const int fd_ = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  Loop loop_;
  RecordingLog log_;
  std::string status_ = "one";
  bool busy_ = false;
  std::optional<ServiceNotifier> notifier_;
};

TEST_F(ServiceNotifierTest, the_timeout_is_extended_while_the_event_loop_is_blocked) {
  bind();
  ServiceNotifier& notifier = open(path_);
  notifier.reloading();
  for (int i = 0; i < 3; ++i)
    EXPECT_TRUE(receive(10'000).starts_with("EXTEND_TIMEOUT_USEC=30000000\n"));
  notifier.started();
  EXPECT_EQ(next(), "READY=1\nSTATUS=one\n");
  EXPECT_TRUE(is_silent());
}

TEST_F(ServiceNotifierTest, a_changed_status_is_sent_as_one_line) {
  bind();
  open(path_).started();
  next();
  status_ = "two\nSTOPPING=1";
  const std::string message = next();
  EXPECT_TRUE(message.starts_with("STATUS=two"));
  EXPECT_EQ(std::ranges::count(message, '\n'), 1);
}

TEST_F(ServiceNotifierTest, ready_follows_a_reload_only_when_it_has_finished) {
  bind();
  open(path_).started();
  next();
  busy_ = true;
  notifier_->reloading();
  EXPECT_TRUE(next().starts_with("RELOADING=1\nMONOTONIC_USEC="));
  EXPECT_TRUE(is_silent());
  busy_ = false;
  EXPECT_EQ(next(), "READY=1\nSTATUS=one\n");
}

TEST_F(ServiceNotifierTest, nothing_follows_stopping) {
  bind();
  open(path_).started();
  next();
  notifier_->reloading();
  next();
  notifier_->stopping();
  EXPECT_EQ(next(), "STOPPING=1\nSTATUS=Stopping\n");
  notifier_->reloading();
  notifier_->started();
  EXPECT_TRUE(is_silent());
}

TEST_F(ServiceNotifierTest, ready_is_sent_again_until_it_is_delivered) {
  open(path_).started();
  run_for(loop_, milliseconds(20));
  EXPECT_EQ(log_.count(LogLevel::warning), 1u);
  bind();
  EXPECT_EQ(next(), "READY=1\nSTATUS=one\n");
}

TEST_F(ServiceNotifierTest, an_unusable_address_is_a_warning_and_no_address_is_none) {
  open("").started();
  EXPECT_EQ(log_.count(LogLevel::warning), 0u);
  open("relative").started();
  EXPECT_TRUE(log_.contains("NOTIFY_SOCKET=relative: it is neither"));
  open(path_ + std::string(108, 'x')).stopping();
  EXPECT_TRUE(log_.contains("longer than 108 bytes"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
