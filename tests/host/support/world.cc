#include "tests/host/support/world.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>

namespace lockstep::host {

bool run_until(Loop& loop, const std::function<bool()>& holds) {
  loop.io().restart();  // It stopped if it ran out of work since the last call.
  const auto guard = boost::asio::make_work_guard(loop.io());
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    loop.io().run_one_for(std::chrono::milliseconds(2));
  }
  return true;
}

void run_for(Loop& loop, Duration time) {
  loop.io().restart();
  const auto guard = boost::asio::make_work_guard(loop.io());
  // A pause of the process counts as one millisecond, so that it cannot use up the time.
  for (Duration left = time; left > Duration::zero(); left -= milliseconds(1))
    loop.io().run_for(std::min<Duration>(left, milliseconds(1)));
}

void RecordingLog::write(LogLevel level, std::string_view module, std::string_view line) {
  const std::scoped_lock lock(mutex_);
  lines_.emplace_back(level, std::string(module) + ": " + std::string(line));
}
bool RecordingLog::contains(std::string_view text) const {
  const std::scoped_lock lock(mutex_);
  for (const auto& [level, line] : lines_)
    if (line.find(text) != std::string::npos) return true;
  return false;
}
std::size_t RecordingLog::count(LogLevel level) const {
  const std::scoped_lock lock(mutex_);
  std::size_t n = 0;
  for (const auto& [each, line] : lines_) n += each == level ? 1u : 0u;
  return n;
}

TemporaryFolder::TemporaryFolder() {
  std::string pattern = testing::TempDir() + "/lockstep.XXXXXX";
  path_ = ::mkdtemp(pattern.data());
}
TemporaryFolder::~TemporaryFolder() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

Listening listen_anywhere() {
  const auto listening = listen_on({.host = "127.0.0.1", .port = 0});
  EXPECT_TRUE(listening) << (listening ? "" : listening.error().text);
  return *listening;
}

TcpClient::TcpClient(std::uint16_t port, int room, std::uint8_t host)
    : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  if (room > 0) {
    EXPECT_EQ(0, ::setsockopt(fd_, SOL_SOCKET, SO_RCVBUF, &room, sizeof room));
  }
  sockaddr_in to{};
  to.sin_family = AF_INET;
  if (host != 1) {
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host);
    EXPECT_EQ(0, ::bind(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to));
  }
  to.sin_port = htons(port);
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(0, ::connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to));
}
TcpClient::~TcpClient() {
  close();
}
void TcpClient::close() {
  if (fd_ >= 0) ::close(fd_);
  fd_ = -1;
}

bool TcpClient::send(Loop& loop, std::string_view bytes) {
  return run_until(loop,
                   [&] {
                     const ssize_t n =
                         ::send(fd_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
                     if (n < 0 && errno != EAGAIN) closed_ = true;
                     if (n > 0) bytes.remove_prefix(static_cast<std::size_t>(n));
                     return bytes.empty() || closed_;
                   }) &&
         !closed_;
}

void TcpClient::receive(std::size_t bytes_max) {
  std::array<char, 65536> chunk;
  while (bytes_max > 0) {
    const ssize_t n = ::recv(fd_, chunk.data(), std::min(bytes_max, chunk.size()), MSG_DONTWAIT);
    was_reset_ = was_reset_ || (n < 0 && errno == ECONNRESET);
    if (n == 0 || (n < 0 && errno != EAGAIN)) closed_ = true;
    if (n <= 0) return;
    received_.append(chunk.data(), static_cast<std::size_t>(n));
    bytes_max -= static_cast<std::size_t>(n);
  }
}

const std::string& TcpClient::received() {
  receive(std::string::npos);
  return received_;
}
bool TcpClient::closed() {
  (void)received();
  return closed_;
}

}  // namespace lockstep::host
