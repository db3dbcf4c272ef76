// lockstep-slow-link: a wire between nodes that is slower than loopback. What is sent to a port
// goes on to another one, so many bytes a second and so much later; what does not fit on the wire
// waits at the sender. tests/e2e/requests/long_write_test puts nodes behind it.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

constexpr const char* kUsage =
    "usage: lockstep-slow-link BYTES_PER_SECOND DELAY_MS FROM TO [FROM TO]...\n"
    "Forwards connections from 127.0.0.1:FROM to 127.0.0.1:TO, with the given bandwidth and\n"
    "delay in each direction.\n";
constexpr std::size_t kChunkBytes = 16u << 10;
// What a router would hold back before the sender has to wait.
constexpr auto kHeldMax = std::chrono::milliseconds(50);
constexpr int kSocketBufferBytes = 128 << 10;

struct Speed {
  double bytes_per_second = 0;
  Clock::duration delay{};
};

int must(int result, const char* what) {
  if (result >= 0) return result;
  std::fprintf(stderr, "lockstep-slow-link: %s: %s\n", what, std::strerror(errno));
  std::exit(1);
}

sockaddr_in loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// Its descriptor is closed when the last thread that uses it ends.
struct Socket {
  explicit Socket(int descriptor) : fd(descriptor) {
    const int on = 1;
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  ~Socket() { ::close(fd); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  int fd;
};
using SocketPtr = std::shared_ptr<Socket>;

// One direction of one connection: a thread puts bytes on the wire, another takes them off.
class Wire {
 public:
  Wire(SocketPtr from, SocketPtr to, Speed speed)
      : from_(std::move(from)), to_(std::move(to)), speed_(speed) {}

  void put_on() {
    Clock::time_point free_at = Clock::now();
    for (;;) {
      std::vector<char> bytes(kChunkBytes);
      const ssize_t size = ::recv(from_->fd, bytes.data(), bytes.size(), 0);
      bytes.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
      free_at = std::max(free_at, Clock::now()) +
                std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(
                    static_cast<double>(bytes.size()) / speed_.bytes_per_second));
      const bool ended = bytes.empty();
      {
        const std::lock_guard lock(mutex_);
        chunks_.push_back({free_at + speed_.delay, std::move(bytes)});
      }
      filled_.notify_one();
      if (ended) return;
      std::this_thread::sleep_until(free_at - kHeldMax);
    }
  }

  void take_off() {
    for (;;) {
      std::unique_lock lock(mutex_);
      filled_.wait(lock, [this] { return !chunks_.empty(); });
      const Chunk chunk = std::move(chunks_.front());
      chunks_.pop_front();
      lock.unlock();
      std::this_thread::sleep_until(chunk.due);
      bool open = !chunk.bytes.empty();
      for (std::size_t sent = 0; open && sent < chunk.bytes.size();) {
        const ssize_t size =
            ::send(to_->fd, chunk.bytes.data() + sent, chunk.bytes.size() - sent, MSG_NOSIGNAL);
        open = size > 0;
        if (open) sent += static_cast<std::size_t>(size);
      }
      if (open) continue;
      // The end of one direction is the end of the connection.
      ::shutdown(to_->fd, SHUT_RDWR);
      ::shutdown(from_->fd, SHUT_RDWR);
      return;
    }
  }

 private:
  struct Chunk {
    Clock::time_point due;
    std::vector<char> bytes;  // none: the end
  };
  const SocketPtr from_, to_;
  const Speed speed_;
  std::mutex mutex_;
  std::condition_variable filled_;
  std::deque<Chunk> chunks_;
};

void lay(const SocketPtr& from, const SocketPtr& to, Speed speed) {
  const auto wire = std::make_shared<Wire>(from, to, speed);
  std::thread([wire] { wire->put_on(); }).detach();
  std::thread([wire] { wire->take_off(); }).detach();
}

void serve(int from_port, int to_port, Speed speed) {
  const int listener = must(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int on = 1;
  ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  ::setsockopt(listener, SOL_SOCKET, SO_RCVBUF, &kSocketBufferBytes, sizeof kSocketBufferBytes);
  sockaddr_in address = loopback(from_port);
  must(::bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address), "bind");
  must(::listen(listener, 64), "listen");
  for (;;) {
    const auto near =
        std::make_shared<Socket>(must(::accept(listener, nullptr, nullptr), "accept"));
    const auto far = std::make_shared<Socket>(must(::socket(AF_INET, SOCK_STREAM, 0), "socket"));
    sockaddr_in target = loopback(to_port);
    // Nobody there: `near` is closed.
    if (::connect(far->fd, reinterpret_cast<sockaddr*>(&target), sizeof target) != 0) continue;
    lay(near, far, speed);
    lay(far, near, speed);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 5 || argc % 2 == 0) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  const std::chrono::duration<double, std::milli> delay(std::atof(argv[2]));
  const Speed speed{std::atof(argv[1]), std::chrono::duration_cast<Clock::duration>(delay)};
  if (speed.bytes_per_second <= 0) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  std::vector<std::thread> ports;
  for (int i = 3; i + 1 < argc; i += 2)
    ports.emplace_back(serve, std::atoi(argv[i]), std::atoi(argv[i + 1]), speed);
  for (std::thread& each : ports) each.join();
}
