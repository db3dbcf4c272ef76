#include "api/request/piece_order.h"

#include <gtest/gtest.h>

#include <string>

namespace lockstep::api {
namespace THIS_FILE {

class PieceOrderTest : public testing::Test {
 protected:
  bool comes(std::uint64_t offset, const std::string& load = "a") {
    return order.pass({load, offset, offset + 1},
                      [=, this] { proposed += load + std::to_string(offset) + " "; });
  }
  PieceOrder order;
  std::string proposed;
};

TEST_F(PieceOrderTest, an_early_piece_waits_for_the_one_before) {
  EXPECT_TRUE(comes(0));
  EXPECT_FALSE(comes(3));
  EXPECT_FALSE(comes(2));
  EXPECT_FALSE(comes(5));
  EXPECT_TRUE(comes(1));
  EXPECT_EQ(proposed, "a0 a1 a2 a3 ");
}

TEST_F(PieceOrderTest, but_not_for_ever) {
  comes(0);
  for (const std::uint64_t offset : {2u, 3u, 6u}) comes(offset);
  order.give_up({"a", 2, 3});
  EXPECT_EQ(proposed, "a0 a2 a3 ");
  // Its sender begins anew with the one that was lost; another file makes way.
  EXPECT_TRUE(comes(1));
  EXPECT_TRUE(comes(0, "b"));
  EXPECT_EQ(proposed, "a0 a2 a3 a1 a6 b0 ");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
