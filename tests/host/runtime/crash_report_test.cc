// Each test crashes a child process.
#include "host/runtime/crash_report.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <string>

#include "sql/limits/running_sql.h"

namespace lockstep::host {
namespace THIS_FILE {

void abort_in(const std::string& sql) {
  const rlimit no_core{};
  (void)::setrlimit(RLIMIT_CORE, &no_core);
  report_crashes();
  const sql::RunningSql running(sql.c_str());
  std::abort();
}

TEST(CrashReportDeathTest, names_the_signal_and_escapes_the_statement) {
  EXPECT_EXIT(
      abort_in("SELECT \"a\"\nfatal: \x1b"), testing::KilledBySignal(SIGABRT),
      R"(crashed with SIGABRT while running the statement "SELECT \\"a\\"\\x0afatal: \\x1b")");
}

TEST(CrashReportDeathTest, truncates_a_long_statement) {
  EXPECT_EXIT(abort_in(std::string(100'000, 'x')), testing::KilledBySignal(SIGABRT),
              R"("x{900}" \(truncated\))");
}

TEST(CrashReportDeathTest, passes_the_signal_on_to_an_earlier_handler) {
  const auto crash = [] {
    (void)std::signal(SIGBUS, [](int) { ::_exit(7); });
    report_crashes();
    (void)std::raise(SIGBUS);
  };
  EXPECT_EXIT(crash(), testing::ExitedWithCode(7), "crashed with SIGBUS, in a thread that was not");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
