// Files that change are noticed, and a certificate's end is announced in time.
#include "host/net/credentials_watch.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <fstream>
#include <mutex>

#include "tests/certificates.h"
#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

// The watch has a thread of its own.
class SharedLog final : public LogSink {
 public:
  void write(LogLevel level, std::string_view module, std::string_view line) override {
    const std::scoped_lock lock(mutex_);
    log_.write(level, module, line);
  }
  bool contains(std::string_view text) {
    const std::scoped_lock lock(mutex_);
    return log_.contains(text);
  }

 private:
  std::mutex mutex_;
  RecordingLog log_;
};

class CredentialsWatchTest : public testing::Test {
 protected:
  void open(int days) {
    certificates_.make("node", days);
    auto opened = Credentials::open(log_, {.name = "TLS for clients",
                                           .settings = {.cert_file = certificates_.cert("node"),
                                                        .key_file = certificates_.key("node")}});
    ASSERT_TRUE(opened) << opened.error().text;
    credentials_ = *opened;
  }
  bool until_logged(std::string_view text) {
    return run_until(loop_, [&] { return log_.contains(text); });
  }

  Loop loop_;
  SharedLog log_;
  Certificates certificates_;
  std::shared_ptr<Credentials> credentials_;
};

TEST_F(CredentialsWatchTest, new_files_are_in_use_by_themselves) {
  open(100);
  const CredentialsWatch watch(loop_, log_, {credentials_}, milliseconds(5));
  const auto before = credentials_->now();
  certificates_.make("node", 200);
  EXPECT_TRUE(
      run_until(loop_, [&] { return credentials_->state().expires > Certificates::in_days(150); }));
  EXPECT_NE(credentials_->now(), before);
  EXPECT_FALSE(log_.contains("expires in"));
}

// A half of a secret may be long enough for one.
TEST_F(CredentialsWatchTest, what_is_still_being_written_is_not_used) {
  open(100);
  const auto before = credentials_->now();
  certificates_.make("node", 200);
  credentials_->refresh(false);
  certificates_.make("node", 300);
  credentials_->refresh(false);
  EXPECT_EQ(credentials_->now(), before);
  credentials_->refresh(false);
  EXPECT_NE(credentials_->now(), before);
}

// As cp -p and rsync -t make it; and a file that may be read at last has no other time, either.
TEST_F(CredentialsWatchTest, a_copy_that_kept_the_time_of_the_old_file_is_used) {
  const std::string path = certificates_.folder() + "/secret";
  const auto write = [&](char letter) {
    std::ofstream(path) << std::string(40, letter);
    const std::array<timespec, 2> times{timespec{1, 0}, timespec{1, 0}};
    ASSERT_EQ(::utimensat(AT_FDCWD, path.c_str(), times.data(), 0), 0);
  };
  write('a');
  auto opened = Credentials::open(log_, {.name = "TLS", .settings = {}, .secret_file = path});
  ASSERT_TRUE(opened) << opened.error().text;
  write('b');
  for (int i = 0; i < 2; ++i) (*opened)->refresh(false);
  EXPECT_EQ((*opened)->now()->settings().secrets.front(), std::string(40, 'b'));
}

TEST_F(CredentialsWatchTest, sighup_reads_them_in_any_case) {
  open(100);
  const CredentialsWatch watch(loop_, log_, {credentials_}, seconds(1000));
  ASSERT_EQ(std::raise(SIGHUP), 0);
  EXPECT_TRUE(until_logged("reloaded the files"));
}

TEST_F(CredentialsWatchTest, a_pipe_in_place_of_a_file_is_not_waited_for) {
  open(100);
  const CredentialsWatch watch(loop_, log_, {credentials_}, milliseconds(5));
  const std::string cert = certificates_.cert("node");
  ASSERT_EQ(::unlink(cert.c_str()), 0);
  ASSERT_EQ(::mkfifo(cert.c_str(), 0600), 0);
  EXPECT_TRUE(until_logged(cert + " is not a regular file"));
  certificates_.make("node", 200);
  EXPECT_TRUE(until_logged("reloaded the files"));
}

TEST_F(CredentialsWatchTest, an_end_that_is_near_is_announced) {
  open(12);
  const CredentialsWatch watch(loop_, log_, {credentials_}, seconds(1000));
  EXPECT_TRUE(until_logged("TLS for clients: the certificate expires in 11 days"));
}

TEST(ExpiryWarning, begins_thirty_days_before) {
  constexpr std::int64_t kDay = 24 * 3600 * 1000;
  const auto warning = [](std::int64_t ms) {
    return expiry_warning("x", WallTime{ms + 1000}, WallTime{1000}).value_or("");
  };
  EXPECT_EQ(warning(31 * kDay), "");
  EXPECT_EQ(warning(30 * kDay - 1), "x: the certificate expires in 29 days");
  EXPECT_EQ(warning(kDay), "x: the certificate expires in 1 day");
  EXPECT_EQ(warning(5), "x: the certificate expires in less than a day");
  EXPECT_TRUE(warning(0).starts_with("x: the certificate has expired"));
  EXPECT_FALSE(expiry_warning("x", std::nullopt, WallTime{}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
