// The file that says who did what.
#include "host/auth/audit_log.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

class AuditLogTest : public testing::Test {
 protected:
  std::unique_ptr<AuditLog> open(AuditLog::Options options) {
    auto audit = AuditLog::open(loop_, log_, std::move(options));
    EXPECT_TRUE(audit);
    return std::move(*audit);
  }
  static api::AuditEvent event(const std::string& user, bool allowed) {
    return {.kind = allowed ? "backup" : "login",
            .user = user,
            .from = "10.0.0.7:50312",
            .what = "GET /db/backup",
            .allowed = allowed};
  }
  static std::string text_of(const std::string& path) {
    std::stringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
  }
  static std::size_t lines_of(const std::string& text) {
    return static_cast<std::size_t>(std::ranges::count(text, '\n'));
  }

  Loop loop_;
  RecordingLog log_;
  TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/audit.log";
};

TEST_F(AuditLogTest, has_a_line_of_json_for_each_event) {
  open({.path = path_})->note(event("bob \"the\nbuilder", true));
  const std::string text = text_of(path_);
  EXPECT_EQ(text.substr(0, 11), "{\"time\":\"20");
  EXPECT_EQ(text.substr(text.find(",\"kind\"")),
            ",\"kind\":\"backup\",\"user\":\"bob \\\"the\\nbuilder\",\"from\":\"10.0.0.7:50312\","
            "\"what\":\"GET /db/backup\",\"allowed\":true}\n");
  // What another process wrote stays.
  open({.path = path_})->note(event("eve", false));
  EXPECT_EQ(lines_of(text_of(path_)), 2u);
}

TEST_F(AuditLogTest, goes_on_in_a_new_file_when_the_old_one_was_moved) {
  const auto audit = open({.path = path_});
  audit->note(event("one", true));
  ASSERT_TRUE(run_until(loop_, [&] { return lines_of(text_of(path_)) == 1; }));
  std::filesystem::rename(path_, path_ + ".1");
  audit->note(event("two", true));
  ASSERT_TRUE(run_until(loop_, [&] { return lines_of(text_of(path_ + ".1")) == 2; }));
  audit->reopen();
  ASSERT_TRUE(run_until(loop_, [&] { return std::filesystem::exists(path_); }));
  audit->note(event("three", true));
  EXPECT_TRUE(run_until(loop_, [&] { return lines_of(text_of(path_)) == 1; }));
}

TEST_F(AuditLogTest, counts_refusals_that_are_too_many) {
  {
    const auto audit = open({.path = path_, .refusals_per_minute = 5});
    for (int i = 0; i < 100; ++i) audit->note(event("guess", false));
    audit->note(event("ops", true));
  }
  const std::string text = text_of(path_);
  EXPECT_EQ(lines_of(text), 7u);
  EXPECT_NE(text.find("\"kind\":\"missing\""), std::string::npos);
  EXPECT_NE(text.find("95 lines before this one"), std::string::npos);
  EXPECT_TRUE(log_.contains("95 events were dropped"));
}

TEST_F(AuditLogTest, holds_up_nobody_when_it_cannot_be_written) {
  // A pipe that nobody reads is full at some point, as a disk is.
  ASSERT_EQ(::mkfifo(path_.c_str(), 0600), 0);
  const std::fstream reader(path_, std::ios::in | std::ios::out);
  const auto audit = open({.path = path_, .waiting_max = 10});
  EXPECT_TRUE(run_until(loop_, [&] {
    for (int i = 0; i < 100; ++i) audit->note(event("ops", true));
    return log_.contains("cannot write to the audit log " + path_) &&
           log_.contains(" events were dropped");
  }));
}

// A file that may not grow is what a full disk is: it takes a part of a line, and then nothing.
class ShortFiles {
 public:
  explicit ShortFiles(rlim_t bytes) {
    (void)std::signal(SIGXFSZ, SIG_IGN);
    EXPECT_EQ(::getrlimit(RLIMIT_FSIZE, &before_), 0);
    const rlimit less{.rlim_cur = bytes, .rlim_max = before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_FSIZE, &less), 0);
  }
  ~ShortFiles() { EXPECT_EQ(::setrlimit(RLIMIT_FSIZE, &before_), 0); }
  ShortFiles(const ShortFiles&) = delete;
  ShortFiles& operator=(const ShortFiles&) = delete;

 private:
  rlimit before_{};
};

// Of how many events the file tells, be it by a line of their own or as missing.
std::uint64_t events_in(const std::string& text) {
  std::uint64_t events = 0;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.ends_with('}')) continue;  // Cut short, and counted as missing.
    EXPECT_EQ(line.rfind("{\"time\""), 0u) << line;
    const std::size_t count = line.find("\"what\":\"") + 8;
    events += line.find("\"missing\"") == std::string::npos ? 1 : std::stoull(line.substr(count));
  }
  return events;
}

TEST_F(AuditLogTest, tells_of_every_line_that_a_full_disk_has_cost) {
  const auto audit = open({.path = path_});
  std::uint64_t noted = 0;
  const auto note = [&] {
    audit->note(event("ops", true));
    ++noted;
  };
  {
    const ShortFiles full(1000);
    std::uint64_t at_full = 0;
    ASSERT_TRUE(run_until(loop_, [&] {
      note();
      if (at_full == 0 && log_.contains(path_ + ": ")) at_full = noted;
      return at_full > 0 && noted > at_full + 20;
    }));
  }
  // What is missing is told by the next line, which so many looks leave time for.
  int looks = 0;
  EXPECT_TRUE(run_until(loop_, [&] {
    if (looks++ % 20 == 0) note();
    return events_in(text_of(path_)) == noted;
  }));
}

TEST_F(AuditLogTest, must_be_writable_at_the_start) {
  const auto audit = AuditLog::open(loop_, log_, {.path = folder_.path() + "/no/such"});
  ASSERT_FALSE(audit);
  EXPECT_NE(audit.error().text.find("/no/such: No such file"), std::string::npos);
}

TEST_F(AuditLogTest, a_user_name_cannot_carry_control_characters) {
  open({.path = path_})->note(event("a\n\x7f\xc2\x9b", false));
  EXPECT_TRUE(text_of(path_).contains(R"("user":"a\n\u007f\u009b")")) << text_of(path_);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
