#include "api/db/rewriting.h"

#include <gtest/gtest.h>

namespace lockstep::api {
namespace THIS_FILE {

TEST(Rewriting, chance_becomes_a_number_but_in_an_order) {
  Rng rng(1);
  const std::string number = std::to_string(Rng(1).next() >> 1);
  EXPECT_EQ(rewritten("INSERT INTO foo VALUES(RANDOM())", &rng, {}),
            "INSERT INTO foo VALUES (" + number + ")");
  for (const char* text : {"SELECT * FROM foo ORDER BY abs(RANDOM())", "SELECT 'random()', random",
                           "INSERT INTO foo VALUES(1)", "))("})
    EXPECT_EQ(rewritten(text, &rng, {}), text);
  EXPECT_EQ(rewritten("SELECT random()", nullptr, WallTime{}), "SELECT random()");
}

TEST(Rewriting, now_becomes_a_day) {
  EXPECT_EQ(rewritten("SELECT date('now'), 'now', date(now)", nullptr, WallTime{43'200'000}),
            "SELECT date(2440588.000000), 'now', date(now)");
  EXPECT_EQ(rewritten("SELECT date('now')", nullptr, {}), "SELECT date('now')");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
