#include "host/server/service_notifier.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "api/text/user_text.h"
#include "host/runtime/loop.h"

namespace lockstep::host {
namespace {

constexpr Duration kStartExtension = seconds(30);
constexpr Duration kReloadPollInterval = milliseconds(10);
// systemd drops a message that is longer than 4096 bytes.
constexpr std::size_t kStatusBytesMax = 512;

std::string in_microseconds(Duration time) {
  return std::to_string(std::chrono::duration_cast<std::chrono::microseconds>(time).count());
}

void extend_start_timeout(const std::stop_token& stop, const NotifySocket& socket,
                          Duration interval) {
  const std::string message = "EXTEND_TIMEOUT_USEC=" + in_microseconds(kStartExtension) +
                              "\nSTATUS=Opening the data directory\n";
  std::mutex mutex;
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex);
  do {
    // A lasting failure is logged when READY=1 cannot be sent.
    [[maybe_unused]] const Status sent = socket.send(message);
  } while (!stopped.wait_for(lock, stop, interval, [&stop] { return stop.stop_requested(); }));
}

}  // namespace

ServiceNotifier::ServiceNotifier(Loop& loop, LogSink& log, Options options)
    : loop_(loop), log_(log), options_(std::move(options)) {
  if (options_.address.empty()) return;
  auto socket = NotifySocket::open(options_.address);
  if (!socket) {
    warn_once(socket.error());
    return;
  }
  socket_ = std::move(*socket);
  extender_ = std::jthread(extend_start_timeout, std::cref(*socket_), options_.interval);
}

void ServiceNotifier::started() {
  if (!socket_ || phase_ != Phase::starting) return;
  enter(Phase::running, "READY=1\n");
  poll();
}

void ServiceNotifier::reloading() {
  if (phase_ != Phase::running && phase_ != Phase::reloading) return;
  if (phase_ == Phase::running) finish_reload();
  // systemd matches this time, which is CLOCK_MONOTONIC, against the time of its SIGHUP.
  const Duration now = std::chrono::steady_clock::now().time_since_epoch();
  enter(Phase::reloading, "RELOADING=1\nMONOTONIC_USEC=" + in_microseconds(now) + "\n");
}

void ServiceNotifier::stopping() {
  if (socket_ && phase_ != Phase::stopping) enter(Phase::stopping, "STOPPING=1\n");
}

void ServiceNotifier::enter(Phase phase, std::string message) {
  extender_ = {};
  phase_ = phase;
  unsent_ = std::move(message);
  flush();
}

void ServiceNotifier::poll() {
  loop_.at(loop_.now() + options_.interval, alive_.guard([this] {
    flush();
    poll();
  }));
}

void ServiceNotifier::finish_reload() {
  loop_.at(loop_.now() + kReloadPollInterval, alive_.guard([this] {
    if (phase_ != Phase::reloading) return;
    if (!unsent_.empty() || options_.is_reloading()) return finish_reload();
    enter(Phase::running, "READY=1\n");
  }));
}

void ServiceNotifier::flush() {
  const std::string status =
      phase_ == Phase::stopping
          ? "Stopping"
          : api::escape_controls(options_.status().substr(0, kStatusBytesMax));
  if (unsent_.empty() && status == sent_status_) return;
  if (const Status sent = socket_->send(unsent_ + "STATUS=" + status + "\n"); !sent) {
    if (sent.error().code != Errc::busy) warn_once(sent.error());
    return;
  }
  unsent_.clear();
  sent_status_ = status;
}

void ServiceNotifier::warn_once(const Error& error) {
  if (std::exchange(has_warned_, true)) return;
  log_.write(LogLevel::warning, "node",
             "cannot notify the service manager at NOTIFY_SOCKET=" + options_.address + ": " +
                 error.text +
                 ". A unit of Type=notify will time out; check that it allows AF_UNIX");
}

}  // namespace lockstep::host
