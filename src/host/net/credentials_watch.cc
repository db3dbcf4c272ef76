#include "host/net/credentials_watch.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

namespace lockstep::host {

namespace {

constexpr std::int64_t kDayMs = 24 * 3600 * 1000;
constexpr std::int64_t kWarnedDays = 30;

WallTime wall() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

}  // namespace

struct CredentialsWatch::State {
  struct Watched {
    std::shared_ptr<Credentials> credentials;
    WallTime warned = {};  // of its end; its own thread's
  };

  State(LogSink& the_log, std::vector<std::shared_ptr<Credentials>> given, Duration the_interval)
      : log(the_log), interval(the_interval) {
    for (auto& each : given) watched.push_back({.credentials = std::move(each)});
    thread = std::thread([this] { run(); });
  }
  ~State() {
    {
      const std::scoped_lock lock(mutex);
      stopped = true;
    }
    called.notify_one();
    thread.join();
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  void run() {
    std::unique_lock lock(mutex);
    while (!stopped) {
      const bool in_any_case = std::exchange(asked, false);
      is_reading = in_any_case;
      lock.unlock();
      for (Watched& each : watched) look(each, in_any_case);
      lock.lock();
      is_reading = false;
      called.wait_for(lock, interval, [this] { return stopped || asked; });
    }
  }

  void look(Watched& each, bool in_any_case) {
    each.credentials->refresh(in_any_case);
    const WallTime now = wall();
    // A clock that was set back does not silence it for long.
    if (now >= each.warned && now.unix_ms < each.warned.unix_ms + kDayMs) return;
    // What a node shows to other nodes, it shows as their server, too.
    if (each.credentials->now()->settings().side == tls::Side::client) return;
    const auto warning =
        expiry_warning(each.credentials->name(), each.credentials->state().expires, now);
    if (!warning) return;
    each.warned = now;
    log.write(LogLevel::warning, "tls", *warning);
  }

  LogSink& log;
  const Duration interval;
  std::vector<Watched> watched;
  std::mutex mutex;
  std::condition_variable called;
  bool asked = false;    // mutex: to read in any case
  bool stopped = false;  // mutex
  // Under the mutex: a read that `asked` requested is under way.
  bool is_reading = false;
  std::thread thread;
};

CredentialsWatch::CredentialsWatch(Loop& loop, LogSink& log,
                                   std::vector<std::shared_ptr<Credentials>> watched,
                                   Duration interval)
    : state_(std::make_unique<State>(log, std::move(watched), interval)),
      hangups_(loop, [state = state_.get()] {
        {
          const std::scoped_lock lock(state->mutex);
          state->asked = true;
        }
        state->called.notify_one();
      }) {}

CredentialsWatch::~CredentialsWatch() = default;

bool CredentialsWatch::is_reloading() const {
  const std::scoped_lock lock(state_->mutex);
  return state_->asked || state_->is_reading;
}

std::optional<std::string> expiry_warning(const std::string& name, std::optional<WallTime> expires,
                                          WallTime now) {
  if (!expires) return std::nullopt;
  const std::int64_t days = (expires->unix_ms - now.unix_ms) / kDayMs;
  if (expires->unix_ms <= now.unix_ms)
    return name +
           ": the certificate has expired, so clients and peers will reject it; replace the file";
  if (days >= kWarnedDays) return std::nullopt;
  return name + ": the certificate expires in " +
         (days == 0 ? "less than a day" : std::to_string(days) + (days == 1 ? " day" : " days"));
}

}  // namespace lockstep::host
