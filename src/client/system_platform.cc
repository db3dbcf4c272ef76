// The Platform of real programs: TCP and TLS, the steady clock, and the kernel's random numbers.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <mutex>
#include <random>
#include <tuple>
#include <utility>

#include "client/platform.h"
#include "client/process_id.h"
#include "client/waiter.h"

namespace lockstep::client {
namespace {

std::mutex shared_state_mutex;

// The kernel then notices a connection that a firewall has dropped while the node is healthy.
void turn_on_keepalive(int socket) {
  const auto set = [socket](int level, int name, int value) {
    (void)::setsockopt(socket, level, name, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 10);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_KEEPCNT, 4);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 60'000);
}

class SocketTransport final : public Transport {
 public:
  explicit SocketTransport(HttpConnection connection) : connection_(std::move(connection)) {}

  bool usable() override { return connection_.usable(); }
  [[nodiscard]] bool was_left_usable() const override { return connection_.was_left_usable(); }
  Result<Answer> exchange(const Request& request, const Patience& patience,
                          const Receiver& receiver) override {
    return connection_.exchange(request, patience, receiver);
  }

 private:
  HttpConnection connection_;
};

class SystemPlatform final : public Platform {
 public:
  SystemPlatform() {
    const auto release = [] { shared_state_mutex.unlock(); };
    ::pthread_atfork([] { shared_state_mutex.lock(); }, release, release);
  }

  Result<std::unique_ptr<Transport>> connect(const HostPort& address, const Patience& patience,
                                             std::shared_ptr<const tls::Context> tls) override {
    TRY_ASSIGN(HttpConnection opened, HttpConnection::open(address, patience, std::move(tls)));
    turn_on_keepalive(opened.descriptor());
    return std::make_unique<SocketTransport>(std::move(opened));
  }

  TimePoint now() override {
    return TimePoint(std::chrono::steady_clock::now().time_since_epoch());
  }
  void sleep(Duration span, int stop) override {
    std::ignore = wait_for(stop, POLLIN, {.silence = span});
  }
  bool is_stopped(int stop) override { return stop >= 0 && is_readable(stop); }

  // A generator in this process would give a forked child the same bits.
  std::array<std::uint64_t, 2> random_bits() override {
    std::array<std::uint64_t, 2> bits{};
    if (::getentropy(bits.data(), sizeof bits) == 0) return bits;
    std::random_device device;
    for (std::uint64_t& each : bits) each = std::uniform_int_distribution<std::uint64_t>()(device);
    return bits;
  }
  std::int64_t process_id() override { return current_process(); }
  Waiter* waiter() override { return Waiter::current(); }

  void lock() override { shared_state_mutex.lock(); }
  void unlock() override { shared_state_mutex.unlock(); }
};

}  // namespace

Platform& system_platform() {
  static SystemPlatform platform;  // Its destructor is trivial, so exit handlers can still use it.
  return platform;
}

}  // namespace lockstep::client
