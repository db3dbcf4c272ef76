#include "host/runtime/out_of_memory.h"

#include <unistd.h>

#include <array>
#include <cstdio>
#include <new>
#include <system_error>

#include "base/no_memory.h"
#include "host/runtime/crash_report.h"

namespace lockstep::host {
namespace {

constinit thread_local int scopes_that_may_fail = 0;

class ExitingKeeper final : public MemoryKeeper {
 public:
  void may_fail(bool may) override { scopes_that_may_fail += may ? 1 : -1; }
  void refused(std::size_t bytes) override {
    if (scopes_that_may_fail > 0) return;
    // The log cannot be used here, because it allocates.
    std::array<char, 32> what{"an allocation"};
    if (bytes > 0) (void)std::snprintf(what.data(), what.size(), "%zu bytes", bytes);
    (void)std::fprintf(stderr,
                       "fatal: out of memory: the system refused %s. Add memory, raise "
                       "ulimit -v or lower -max-memory, and restart the node\n",
                       what.data());
    ::_exit(1);
  }
};

}  // namespace

void exit_when_out_of_memory() {
  static ExitingKeeper keeper;
  set_memory_keeper(keeper);
  std::set_new_handler([] { fail_allocation(0); });
}

std::thread start_thread_or_exit(const std::function<void()>& body) {
  try {
    return std::thread([body] {
      const SignalStack stack;
      body();
    });
  } catch (const std::system_error& error) {
    (void)std::fprintf(stderr,
                       "fatal: cannot start a thread: %s. Raise the limit on tasks or memory "
                       "(ulimit -u or -v, TasksMax, pids.max), and restart the node\n",
                       error.what());
    ::_exit(1);
  }
}

}  // namespace lockstep::host
