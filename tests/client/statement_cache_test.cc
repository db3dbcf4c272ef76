#include "client/stream/statement_cache.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace lockstep::client {
namespace THIS_FILE {

constexpr std::size_t kBytesMax = 64U << 10U;

class StatementCacheTest : public testing::Test {
 protected:
  static std::string text_of(int number) { return "SELECT " + std::to_string(number); }

  void add(const std::string& text, std::size_t name_bytes = 1, std::int64_t version = 1) {
    StatementResult description;
    description.columns.emplace_back().name.assign(name_bytes, 'a');
    description.scope = scope_of("cluster", version, {});
    cache.add(StatementCache::Part::description, text, description);
  }

  bool has(const std::string& text, std::int64_t version = 1) {
    return cache.find(StatementCache::Part::description, text, scope_of("cluster", version, {}))
        .has_value();
  }

  StatementCache cache{system_platform(), kBytesMax};
};

TEST_F(StatementCacheTest, keeps_the_newest_descriptions_that_fit) {
  constexpr std::size_t kNameBytes = 4'000;
  for (int i = 0; i < 1'000; ++i) add(text_of(i), kNameBytes);
  std::size_t kept = 0;
  for (int i = 0; i < 1'000; ++i) kept += has(text_of(i)) ? 1U : 0U;
  EXPECT_LE(kept * kNameBytes, kBytesMax);
  EXPECT_GT(kept * kNameBytes, kBytesMax / 2);
  EXPECT_TRUE(has(text_of(999)));
}

TEST_F(StatementCacheTest, a_text_in_use_outlives_newer_ones) {
  add("SELECT a");
  for (int i = 0; i < 1'000; ++i) {
    add(text_of(i));
    ASSERT_TRUE(has("SELECT a"));
  }
  EXPECT_FALSE(has(text_of(0)));
}

TEST_F(StatementCacheTest, replacing_and_dropping_a_description_free_its_bytes) {
  add("SELECT a");
  for (int i = 0; i < 1'000; ++i) {
    add("SELECT b", 4'000);
    if (i % 2 == 0) cache.drop("SELECT b");
  }
  EXPECT_TRUE(has("SELECT a"));
}

TEST_F(StatementCacheTest, excluded_texts_count_against_the_bound) {
  cache.exclude("SELECT *");
  add("SELECT *");
  EXPECT_FALSE(has("SELECT *"));
  for (int i = 0; i < 1'000; ++i) cache.exclude(text_of(i));
  add("SELECT *");
  EXPECT_TRUE(has("SELECT *"));
}

TEST_F(StatementCacheTest, a_long_text_is_not_kept) {
  const std::string text = "SELECT 1 -- " + std::string(kBytesMax / 8, 'x');
  add(text);
  EXPECT_FALSE(has(text));
}

TEST_F(StatementCacheTest, a_description_that_is_larger_than_the_cache_displaces_nothing) {
  add("SELECT a");
  add("SELECT *", 2 * kBytesMax);
  EXPECT_FALSE(has("SELECT *"));
  EXPECT_TRUE(has("SELECT a"));
}

TEST_F(StatementCacheTest, a_text_keeps_only_its_newest_scopes) {
  for (int version = 1; version <= 100; ++version) add("SELECT a", 1, version);
  EXPECT_FALSE(has("SELECT a", 1));
  EXPECT_TRUE(has("SELECT a", 99));
  EXPECT_TRUE(has("SELECT a", 100));
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
