// Real hashes, a real file: who is let in, how often a hash is made, what a storm of wrong
// passwords costs others, and what becomes of a file that changes.
#include "host/auth/authenticator.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <vector>

#include "host/auth/password_hash.h"
#include "host/runtime/hangups.h"
#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

using Verdict = api::Access::Verdict;

// All of "secret", made to be quick.
constexpr const char* kSha512 =
    "$6$rounds=1000$saltsalt$LAV5VE5Y7w1d73x1mFNspYWUpazfmwv2SoepNXNKJ/otop/"
    "Zok96Hr8Q13LEv0DRY/x8v0/crpIjl8NJSAqXV/";
constexpr const char* kHashes[] = {
    "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
    "$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
    "$5$rounds=1000$saltsalt$eKLZU9t9OoPWrqOQsoTIKG0aYkZ5rGOoOQhiIvoSWX2",
    kSha512,
    "$y$j75$saltsalt$0gBD67sgmJgRX3RZ6wHHO7sHimQEWGCWN85o4Twogh2",
    "$7$2/..../....saltsalt$jesG5Dk0wbeGJBKi3B.R/urhV.8vb1bJa0Ef5Hb6TJ7"};

std::string user(const std::string& name, const std::string& password,
                 const std::string& permission = "query") {
  return R"({"username":")" + name + R"(","password":")" + password + R"(","perms":[")" +
         permission + R"("]})";
}

TEST(PasswordHash, fits_its_password_alone) {
  for (const char* hash : kHashes) {
    EXPECT_TRUE(fits("secret", hash)) << hash;
    EXPECT_FALSE(fits("Secret", hash)) << hash;
    EXPECT_FALSE(fits("", hash)) << hash;
    EXPECT_FALSE(fits(hash, hash)) << hash;
  }
  EXPECT_FALSE(fits("secret", "$2b$99$" + std::string(53, 'a')));
}

class AuthenticatorTest : public testing::Test {
 protected:
  void write(const std::string& text) { std::ofstream(path_, std::ios::trunc) << text; }
  void open(const std::string& text, const std::string& join_as = {}) {
    write(text);
    auto opened = Authenticator::open(loop_, log_, path_, join_as);
    ASSERT_TRUE(opened) << opened.error().text;
    users_ = *std::move(opened);
  }
  std::string trouble_of(const std::string& text, const std::string& join_as = {}) {
    write(text);
    const auto opened = Authenticator::open(loop_, log_, path_, join_as);
    return opened ? "none" : opened.error().text;
  }
  // The place of the verdict, which may come later.
  std::size_t ask(const std::string& name, const std::string& password) {
    const std::size_t number = verdicts_.size();
    verdicts_.emplace_back();
    users_->ask(kQuery, api::Login{name, password}, [this, number](Verdict verdict) {
      EXPECT_FALSE(verdicts_[number]) << "answered twice";
      verdicts_[number] = verdict;
    });
    return number;
  }
  Verdict verdict_on(const std::string& name, const std::string& password) {
    const std::size_t number = ask(name, password);
    EXPECT_TRUE(run_until(loop_, [&] { return verdicts_[number].has_value(); }));
    return verdicts_[number].value_or(Verdict::busy);
  }
  // It is known without a hash.
  bool at_once(const std::string& name, const std::string& password) {
    return verdicts_[ask(name, password)].has_value();
  }

  static constexpr api::Rule kQuery{.all = api::Permission::query};
  Loop loop_;
  RecordingLog log_;
  TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/users.json";
  std::vector<std::optional<Verdict>> verdicts_;
  std::unique_ptr<Authenticator> users_;
};

TEST_F(AuthenticatorTest, hashed_passwords_let_in) {
  std::string all = user("plain", "secret");
  for (std::size_t i = 0; i < std::size(kHashes); ++i)
    all += "," + user("u" + std::to_string(i), kHashes[i]);
  open("[" + all + "," + user("status", kHashes[0], "status") + "]");
  EXPECT_TRUE(at_once("plain", "secret"));
  for (std::size_t i = 0; i < std::size(kHashes); ++i) {
    const std::string name = "u" + std::to_string(i);
    EXPECT_FALSE(at_once(name, "secret"));
    EXPECT_EQ(verdict_on(name, "secret"), Verdict::allowed) << kHashes[i];
    EXPECT_EQ(verdict_on(name, "wrong"), Verdict::denied) << kHashes[i];
    EXPECT_EQ(verdict_on(name, kHashes[i]), Verdict::denied) << kHashes[i];
  }
  EXPECT_EQ(verdict_on("status", "secret"), Verdict::denied);
  EXPECT_EQ(verdict_on("nobody", "secret"), Verdict::denied);
}

TEST_F(AuthenticatorTest, a_hash_is_made_once) {
  open("[" + user("bob", kHashes[0]) + "]");
  EXPECT_FALSE(at_once("bob", "secret"));
  EXPECT_EQ(verdict_on("bob", "secret"), Verdict::allowed);
  EXPECT_EQ(verdict_on("bob", "wrong"), Verdict::denied);
  EXPECT_EQ(verdict_on("nobody", "x"), Verdict::denied);
  EXPECT_TRUE(at_once("bob", "secret"));
  EXPECT_TRUE(at_once("bob", "wrong"));
  EXPECT_TRUE(at_once("nobody", "x"));
  EXPECT_FALSE(at_once("nobody", "secret"));
}

TEST_F(AuthenticatorTest, a_storm_at_one_user_holds_up_no_other) {
  open("[" + user("bob", kHashes[0]) + "," + user("eve", kHashes[0]) + "," +
       user("known", kHashes[0]) + "]");
  ASSERT_EQ(verdict_on("known", "secret"), Verdict::allowed);
  std::vector<std::size_t> guesses;
  for (int i = 0; i < 100; ++i) guesses.push_back(ask("bob", std::to_string(i)));
  for (int i = 0; i < 100; ++i) guesses.push_back(ask("stranger" + std::to_string(i), "x"));
  EXPECT_TRUE(at_once("known", "secret"));
  const std::size_t other = ask("eve", "secret");
  ASSERT_TRUE(run_until(loop_, [&] { return verdicts_[other].has_value(); }));
  EXPECT_EQ(verdicts_[other], Verdict::allowed);
  const auto count = [&](std::optional<Verdict> verdict) {
    return std::ranges::count_if(guesses, [&](auto i) { return verdicts_[i] == verdict; });
  };
  // Eve's turn came before all of Bob's were over.
  EXPECT_GT(count(std::nullopt), 0);
  ASSERT_TRUE(run_until(loop_, [&] { return count(std::nullopt) == 0; }));
  // One is compared, and a few wait; strangers share one comparison.
  EXPECT_EQ(count(Verdict::busy), 100 - 1 - static_cast<int>(PasswordQueue::kWaitingMax));
  EXPECT_EQ(count(Verdict::allowed), 0);
}

TEST_F(AuthenticatorTest, a_file_that_changes_is_read_again_on_sighup) {
  open("[" + user("bob", kHashes[0]) + "," + user("eve", "old") + "]");
  ASSERT_EQ(verdict_on("bob", "secret"), Verdict::allowed);
  write("[" + user("bob", "new") + "]");
  const std::size_t before = ask("bob", "guess");
  ASSERT_EQ(std::raise(SIGHUP), 0);
  ASSERT_TRUE(run_until(loop_, [&] { return log_.contains("reloaded "); }));
  EXPECT_EQ(verdict_on("bob", "secret"), Verdict::denied);
  EXPECT_EQ(verdict_on("bob", "new"), Verdict::allowed);
  EXPECT_EQ(verdict_on("eve", "old"), Verdict::denied);
  ASSERT_TRUE(run_until(loop_, [&] { return verdicts_[before].has_value(); }));
  EXPECT_EQ(verdicts_[before], Verdict::denied);
}

TEST_F(AuthenticatorTest, a_broken_file_changes_nothing) {
  open("[" + user("bob", "old") + "]");
  write("[" + user("bob", "new") + ",]");
  users_->reload();
  users_->reload();
  ASSERT_TRUE(run_until(loop_, [&] { return log_.count(LogLevel::error) == 2; }));
  EXPECT_TRUE(log_.contains("the previous users stay in effect: " + path_ + ": invalid JSON: "));
  std::filesystem::remove(path_);
  users_->reload();
  ASSERT_TRUE(run_until(loop_, [&] { return log_.count(LogLevel::error) == 3; }));
  EXPECT_EQ(verdict_on("bob", "old"), Verdict::allowed);
  EXPECT_EQ(verdict_on("bob", "new"), Verdict::denied);
}

TEST_F(AuthenticatorTest, a_pipe_in_place_of_the_file_holds_up_nobody) {
  open("[" + user("bob", kHashes[0]) + "]");
  std::filesystem::remove(path_);
  ASSERT_EQ(::mkfifo(path_.c_str(), 0600), 0);
  users_->reload();
  const bool said = run_until(loop_, [&] { return log_.count(LogLevel::error) == 1; });
  // Whoever waits for a writer gets one, so that a failure ends.
  if (!said) std::ofstream(path_) << "[]";
  ASSERT_TRUE(said);
  EXPECT_TRUE(
      log_.contains("the previous users stay in effect: " + path_ + " is not a regular file"));
  EXPECT_EQ(verdict_on("bob", "secret"), Verdict::allowed);
}

// Else each reading of the file would let guesses at his password keep him out.
TEST_F(AuthenticatorTest, who_stays_as_he_was_stays_known) {
  const std::string bob = user("bob", kHashes[0]);
  open("[" + bob + "," + user("eve", kHashes[0]) + "," + user("ann", kHashes[0]) + "," +
       user("ida", kHashes[0]) + "]");
  for (const char* name : {"bob", "eve", "ann", "ida"})
    ASSERT_EQ(verdict_on(name, "secret"), Verdict::allowed);
  write("[" + bob + "," + user("eve", kHashes[2]) + "," + user("ann", kHashes[0], "status") + "]");
  users_->reload();
  ASSERT_TRUE(run_until(loop_, [&] { return log_.contains("reloaded "); }));
  for (int i = 0; i < 100; ++i) ask("bob", std::to_string(i));
  const std::size_t known = ask("bob", "secret");
  EXPECT_EQ(verdicts_[known], Verdict::allowed);
  const std::size_t may_less = ask("ann", "secret");
  EXPECT_EQ(verdicts_[may_less], Verdict::denied);
  EXPECT_FALSE(at_once("eve", "secret"));
  EXPECT_FALSE(at_once("ida", "secret"));
}

TEST_F(AuthenticatorTest, a_sighup_that_comes_early_is_heeded) {
  hold_hangups();
  ASSERT_EQ(std::raise(SIGHUP), 0);
  open("[" + user("bob", "secret") + "]");
  EXPECT_TRUE(run_until(loop_, [&] { return log_.contains("reloaded "); }));
}

TEST_F(AuthenticatorTest, mistakes_name_the_file) {
  EXPECT_TRUE(trouble_of("[").starts_with(path_ + ": invalid JSON: "));
  EXPECT_EQ(trouble_of(std::string(2u << 20, ' ')), path_ + " is longer than 1048576 bytes");
  EXPECT_EQ(trouble_of("[]", "joiner"),
            path_ + ": -join-as names user joiner, who is not in this file");
  EXPECT_EQ(trouble_of("[" + user("joiner", kHashes[0]) + "]", "joiner"),
            path_ +
                ": the password of user joiner must be plain text, not a hash, because -join-as "
                "sends it to other nodes");
  const auto folder = Authenticator::open(loop_, log_, folder_.path(), {});
  ASSERT_FALSE(folder);
  EXPECT_EQ(folder.error().text, folder_.path() + " is not a regular file");
  std::filesystem::remove(path_);
  const auto missing = Authenticator::open(loop_, log_, path_, {});
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().text, path_ + " cannot be opened: No such file or directory");
}

TEST_F(AuthenticatorTest, this_node_says_who_it_is) {
  open("[" + user("joiner", "secret", "join") + "]", "joiner");
  const auto login = users_->own_login();
  ASSERT_TRUE(login);
  EXPECT_EQ(login->user + ":" + login->password, "joiner:secret");
  open("[]");
  EXPECT_FALSE(users_->own_login());
}

TEST_F(AuthenticatorTest, ending_in_the_middle_of_a_hash_answers_nobody) {
  open("[" + user("bob", kHashes[0]) + "]");
  const std::size_t first = ask("bob", "one");
  const std::size_t second = ask("bob", "two");
  users_.reset();
  run_for(loop_, milliseconds(20));
  EXPECT_FALSE(verdicts_[first]);
  EXPECT_FALSE(verdicts_[second]);
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
