#include "host/runtime/crash_report.h"

#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>

#include "sql/limits/running_sql.h"

namespace lockstep::host {
namespace {

// The handler may use only async-signal-safe functions, so it neither allocates nor locks.

constexpr std::size_t kReportedSqlBytesMax = 900;

struct FatalSignal {
  int number;
  std::string_view name;
  struct sigaction previous = {};
};

std::array<FatalSignal, 5>& fatal_signals() {
  constinit static std::array<FatalSignal, 5> all{{{.number = SIGSEGV, .name = "SIGSEGV"},
                                                   {.number = SIGBUS, .name = "SIGBUS"},
                                                   {.number = SIGILL, .name = "SIGILL"},
                                                   {.number = SIGFPE, .name = "SIGFPE"},
                                                   {.number = SIGABRT, .name = "SIGABRT"}}};
  return all;
}

// It is short enough for a pipe to take it in one piece.
class CrashLine {
 public:
  void add(std::string_view text) {
    size_ += text.copy(bytes_.data() + size_, bytes_.size() - size_);
  }

  // Only printable ASCII is written as it is, so a statement cannot forge a line of the log.
  void add_escaped(char byte) {
    constexpr std::string_view kHexDigits = "0123456789abcdef";
    const unsigned code = static_cast<unsigned char>(byte);
    if (byte == '"' || byte == '\\') add("\\");
    if (code >= ' ' && code <= '~') return add({&byte, 1});
    add("\\x");
    add(kHexDigits.substr(code / 16, 1));
    add(kHexDigits.substr(code % 16, 1));
  }

  void write() const {
    while (::write(STDERR_FILENO, bytes_.data(), size_) < 0 && errno == EINTR) {
    }
  }

 private:
  std::array<char, 4 * kReportedSqlBytesMax + 256> bytes_{};
  std::size_t size_ = 0;
};

void write_crash_report(std::string_view signal) {
  CrashLine line;
  line.add("fatal: the node crashed with ");
  line.add(signal);
  if (const sql::RunningSql* const running = sql::RunningSql::of_this_thread()) {
    line.add(" while running the statement \"");
    std::size_t offset = 0;
    for (; offset < kReportedSqlBytesMax && running->at(offset) != '\0'; ++offset)
      line.add_escaped(running->at(offset));
    line.add(running->at(offset) == '\0' ? "\"\n" : "\" (truncated)\n");
  } else {
    line.add(", in a thread that was not running a client's statement\n");
  }
  line.write();
}

void on_fatal_signal(int number, siginfo_t* info, void* /*context*/) {
  for (const FatalSignal& each : fatal_signals()) {
    if (each.number != number) continue;
    (void)::sigaction(number, &each.previous, nullptr);
    write_crash_report(each.name);
  }
  // A faulting instruction runs again, with its own address and registers. A signal that was sent
  // must be sent again, and arrives when this handler returns.
  if (info->si_code <= 0) (void)::raise(number);
}

}  // namespace

struct SignalStack::Memory {
  std::array<char, std::size_t{64} << 10U> bytes;
};

SignalStack::SignalStack() {
  stack_t stack{};
  if (::sigaltstack(nullptr, &stack) != 0 || stack.ss_flags != SS_DISABLE) return;
  memory_ = std::make_unique_for_overwrite<Memory>();
  stack = {.ss_sp = memory_->bytes.data(), .ss_flags = 0, .ss_size = memory_->bytes.size()};
  (void)::sigaltstack(&stack, nullptr);
}

SignalStack::~SignalStack() {
  const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  if (memory_ != nullptr) (void)::sigaltstack(&none, nullptr);
}

void report_crashes() {
  struct sigaction action = {};
  action.sa_sigaction = &on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  (void)::sigemptyset(&action.sa_mask);
  for (FatalSignal& each : fatal_signals()) (void)::sigaction(each.number, &action, &each.previous);
}

}  // namespace lockstep::host
