// What the node says on standard error, and to whom it does not wait to say it.
#include "host/log/stderr_log.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>

namespace lockstep::host {
namespace THIS_FILE {

// Standard error is a pipe as long as this lives.
class ErrorPipe {
 public:
  ErrorPipe() : before_(::dup(STDERR_FILENO)) {
    std::array<int, 2> ends{};
    EXPECT_EQ(::pipe2(ends.data(), O_CLOEXEC), 0);
    reader_ = ends[0];
    EXPECT_GE(::dup2(ends[1], STDERR_FILENO), 0);
    ::close(ends[1]);
    EXPECT_EQ(::fcntl(reader_, F_SETFL, O_NONBLOCK), 0);
  }
  ~ErrorPipe() {
    ::dup2(before_, STDERR_FILENO);
    ::close(before_);
    ::close(reader_);
  }
  ErrorPipe(const ErrorPipe&) = delete;
  ErrorPipe& operator=(const ErrorPipe&) = delete;

  std::string read() const {
    std::string text;
    std::array<char, 4096> some{};
    for (ssize_t size = 0; (size = ::read(reader_, some.data(), some.size())) > 0;)
      text.append(some.data(), static_cast<std::size_t>(size));
    return text;
  }

 private:
  const int before_;
  int reader_ = -1;
};

TEST(StderrLog, waits_for_no_reader_and_counts_what_he_missed) {
  constexpr std::size_t kLines = 5000;  // More than a pipe holds.
  const ErrorPipe pipe;
  StderrLog log({});
  for (std::size_t i = 0; i < kLines; ++i) log.write(LogLevel::info, "x", std::string(100, 'a'));
  const std::string first = pipe.read();
  const auto heard = static_cast<std::size_t>(std::ranges::count(first, '\n'));
  EXPECT_GT(heard, 0u);
  EXPECT_LT(heard, kLines);
  log.write(LogLevel::info, "x", "again");
  const std::string then = pipe.read();
  EXPECT_NE(then.find("[log] " + std::to_string(kLines - heard) + " lines before this one"),
            std::string::npos)
      << then;
  EXPECT_TRUE(then.ends_with("[x] again\n")) << then;
}

TEST(StderrLog, cuts_a_line_that_is_too_long_for_one_write) {
  const ErrorPipe pipe;
  StderrLog log({}, LogFormat::json);
  log.write(LogLevel::info, "x", std::string(100'000, '"'));
  const std::string text = pipe.read();
  EXPECT_LE(text.size(), 4096u);
  EXPECT_TRUE(text.ends_with(" ...\"}\n")) << text;
}

TEST(StderrLog, escapes_control_characters_in_both_formats) {
  const ErrorPipe pipe;
  const std::string message = "a\nb\x1b[2J\xc2\x9b\xe2\x80\xa8\xff";
  StderrLog({}).write(LogLevel::info, "x", message);
  EXPECT_TRUE(pipe.read().ends_with("[x] a\\nb\\u001b[2J\\u009b\\u2028\\xff\n"));
  StderrLog({}, LogFormat::json).write(LogLevel::info, "x", message);
  EXPECT_TRUE(pipe.read().contains(R"("a\\nb\\u001b[2J\\u009b\\u2028\\xff")"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
