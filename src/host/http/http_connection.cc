#include "host/http/http_connection.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>

#include "host/os/address.h"
#include "host/os/hardware.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

// So much is copied to the kernel in one turn, in which everybody else waits.
constexpr std::size_t kWriteBytesMax = 512u << 10;

}  // namespace

HttpConnection::HttpConnection(Loop& loop, const HttpOptions& options, int fd, bool v6,
                               std::unique_ptr<tls::Channel> channel)
    : stream(loop.io()),
      parser({.header_bytes_max = options.header_bytes_max,
              .body_bytes_max = options.body_bytes_max}) {
  stream.assign(fd, v6, std::move(channel));
  error_code ignored;
  stream.socket().set_option(tcp::no_delay(true), ignored);
  stream.socket().set_option(asio::socket_base::keep_alive(true), ignored);
}

std::array<asio::const_buffer, 2> HttpConnection::unsent() const {
  const std::size_t of_head = std::min(sent, out.head.size());
  const std::size_t of_body = sent - of_head;
  return {asio::buffer(out.head) + of_head,
          asio::buffer(asio::buffer(out.body) + of_body, kWriteBytesMax)};
}

std::uint64_t HttpConnection::untaken() {
  int bytes = 0;
  return ::ioctl(stream.socket().native_handle(), SIOCOUTQ, &bytes) == 0
             ? static_cast<std::uint64_t>(bytes)
             : 0;
}

// A system call for every write would cost a tenth of the write rate, so a busy connection makes
// one only once in each `age`.
bool HttpConnection::is_input_older_than(Duration age) {
  const TimePoint now = boot_time();
  if (now - input_at <= age) return false;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(stream.socket().native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
    return false;
  input_at = now - milliseconds(info.tcpi_last_data_recv);
  return now - input_at > age;
}

bool HttpConnection::is_closed_by_client() {
  pollfd watched{.fd = stream.socket().native_handle(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&watched, 1, 0) > 0;
}

const std::shared_ptr<const std::string>& HttpConnection::client_name() {
  error_code error;
  if (client) return client;
  const auto remote = stream.socket().remote_endpoint(error);
  if (!error && remote.protocol().family() != AF_INET && remote.data()->sa_family == AF_UNIX)
    return client = std::make_shared<const std::string>("this machine");
  client = std::make_shared<const std::string>(
      error ? "?" : to_string(HostPort{remote.address().to_string(), remote.port()}));
  return client;
}

}  // namespace lockstep::host
