#include "host/auth/audit_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <condition_variable>
#include <cstdint>
#include <cstring>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

#include "api/json/json_response.h"
#include "api/text/go_time.h"
#include "api/text/user_text.h"
#include "host/log/quiet_log.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace {

Result<int> open_file(const std::string& path) {
  // A pipe without a reader would make the start wait for one.
  const int fd = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0640);
  if (fd >= 0) return fd;
  return fail(Errc::io, "cannot open the audit log " + path + ": " + std::strerror(errno));
}

std::string time_of(WallTime time) {
  const std::int64_t second = time.unix_ms / 1000;
  return api::format_rfc3339(second,
                             static_cast<std::uint32_t>(time.unix_ms - second * 1000) * 1'000'000);
}

std::string line_of(WallTime time, const api::AuditEvent& event) {
  std::string line = "{\"time\":";
  append_json_string(line, time_of(time));
  const std::pair<std::string_view, std::string_view> texts[] = {
      {"kind", event.kind}, {"user", event.user}, {"from", event.from}, {"what", event.what}};
  for (const auto& [name, value] : texts) {
    line += ",\"" + std::string(name) + "\":";
    append_json_string(line, value);
  }
  return api::escape_controls(line) +
         (event.allowed ? ",\"allowed\":true}\n" : ",\"allowed\":false}\n");
}

}  // namespace

struct AuditLog::State {
  struct Line {
    std::string text;
    std::uint64_t events = 1;  // that nothing tells of if it cannot be written
  };

  State(const env::Clock& the_clock, LogSink& the_log, Options the_options, int the_fd)
      : clock(the_clock),
        log(the_log),
        options(std::move(the_options)),
        quiet(log, clock),
        fd(the_fd) {
    thread = std::thread([this] { serve(); });
  }
  ~State() {
    {
      const std::scoped_lock lock(mutex);
      stopping = true;
    }
    wake_up.notify_one();
    thread.join();
    if (fd >= 0) ::close(fd);
  }

  void serve();
  void open_again();
  [[nodiscard]] bool write(const std::string& line);
  [[nodiscard]] bool has_room_for_refusal();
  [[nodiscard]] Line count_missing(WallTime now);

  const env::Clock& clock;
  LogSink& log;
  const Options options;

  // The turns'.
  QuietLog quiet;
  TimePoint minute_end{};
  std::size_t refusals = 0;

  std::mutex mutex;
  std::condition_variable wake_up;
  std::deque<Line> waiting;   // mutex, as what follows
  std::uint64_t missing = 0;  // lines that were left out, or could not be written
  bool reopens = false;
  bool is_reopening = false;
  bool stopping = false;

  // The thread's.
  int fd;
  bool has_complained = false;
  bool is_torn = false;  // the file ends within a line
  std::thread thread;
};

void AuditLog::State::serve() {
  std::unique_lock lock(mutex);
  while (true) {
    wake_up.wait(lock, [this] { return !waiting.empty() || reopens || stopping; });
    if (waiting.empty() && !reopens) return;
    const bool opens = std::exchange(reopens, false);
    is_reopening = opens;
    const auto lines = std::exchange(waiting, {});
    lock.unlock();
    if (opens) open_again();
    std::uint64_t lost = 0;
    for (const Line& line : lines) lost += write(line.text) ? 0 : line.events;
    lock.lock();
    missing += lost;
    is_reopening = false;
  }
}

// The old file goes on if there is no new one: better there than nowhere.
void AuditLog::State::open_again() {
  const auto opened = open_file(options.path);
  if (!opened) return log.write(LogLevel::error, "audit", opened.error().text);
  if (fd >= 0) ::close(fd);
  fd = *opened;
  has_complained = false;
  is_torn = false;
}

// A line that was cut short, by a disk that is full, ends where the next one begins.
bool AuditLog::State::write(const std::string& line) {
  if (is_torn && ::write(fd, "\n", 1) == 1) is_torn = false;
  if (is_torn) return false;
  const ssize_t size = ::write(fd, line.data(), line.size());
  const bool whole = size == static_cast<ssize_t>(line.size());
  if (whole || std::exchange(has_complained, true)) {
    has_complained = !whole;
  } else {
    log.write(LogLevel::error, "audit",
              "cannot write to the audit log " + options.path + ": " +
                  (size < 0 ? std::strerror(errno)
                            : "the disk is full or the file size limit is reached"));
  }
  is_torn = size > 0 && !whole;
  return whole;
}

bool AuditLog::State::has_room_for_refusal() {
  if (clock.now() >= minute_end) {
    minute_end = clock.now() + seconds(60);
    refusals = 0;
  }
  return ++refusals <= options.refusals_per_minute;
}

// Under the lock, as a turn.
AuditLog::State::Line AuditLog::State::count_missing(WallTime now) {
  const std::uint64_t events = std::exchange(missing, 0);
  std::string what = std::to_string(events) + " lines before this one";
  quiet.write(LogLevel::warning, "audit",
              "audit log " + options.path + ": " + std::to_string(events) +
                  " events were dropped (rate limit on refused logins, slow disk or write error)");
  return {
      .text = line_of(now, {.kind = "missing", .user = {}, .from = {}, .what = std::move(what)}),
      .events = events};
}

Result<std::unique_ptr<AuditLog>> AuditLog::open(Loop& loop, LogSink& log, Options options) {
  TRY_ASSIGN(const int fd, open_file(options.path));
  return std::unique_ptr<AuditLog>(
      new AuditLog(loop, std::make_unique<State>(loop, log, std::move(options), fd)));
}

AuditLog::AuditLog(Loop& loop, std::unique_ptr<State> state)
    : state_(std::move(state)), hangups_(loop, [this] { reopen(); }) {}

AuditLog::~AuditLog() = default;

void AuditLog::note(api::AuditEvent event) {
  State& state = *state_;
  const bool wanted = event.allowed || state.has_room_for_refusal();
  const WallTime now = state.clock.wall();
  std::string line = line_of(now, event);
  {
    const std::scoped_lock lock(state.mutex);
    if (!wanted || state.waiting.size() >= state.options.waiting_max) {
      ++state.missing;
      return;
    }
    if (state.missing > 0) state.waiting.push_back(state.count_missing(now));
    state.waiting.push_back({.text = std::move(line)});
  }
  state.wake_up.notify_one();
}

bool AuditLog::is_reloading() const {
  const std::scoped_lock lock(state_->mutex);
  return state_->reopens || state_->is_reopening;
}

void AuditLog::reopen() {
  {
    const std::scoped_lock lock(state_->mutex);
    state_->reopens = true;
  }
  state_->wake_up.notify_one();
}

}  // namespace lockstep::host
