#include "host/http/read_buffer.h"

#include <gtest/gtest.h>

#include <string>

namespace lockstep::host {
namespace THIS_FILE {

void put(ReadBuffer& buffer, const std::string& bytes) {
  std::memcpy(buffer.prepare(bytes.size()), bytes.data(), bytes.size());
  buffer.commit(bytes.size());
}

TEST(ReadBufferTest, keeps_what_is_not_used_while_it_grows_and_moves) {
  ReadBuffer buffer;
  std::string left;
  for (int i = 0; i < 400; ++i) {
    const std::string piece(static_cast<std::size_t>(1 + i * 7), static_cast<char>('a' + i % 26));
    put(buffer, piece);
    left += piece;
    const std::size_t used = left.size() / 5;
    buffer.consume(used);
    left.erase(0, used);
    ASSERT_EQ(buffer.view(), left) << i;
  }
}

TEST(ReadBufferTest, long_room_is_given_back) {
  ReadBuffer buffer;
  put(buffer, std::string(1u << 20, 'x'));
  EXPECT_GE(buffer.capacity(), 1u << 20);
  buffer.consume(1u << 20);
  buffer.shrink(16u << 10);
  EXPECT_EQ(buffer.capacity(), 0u);
  put(buffer, "and used again");
  EXPECT_EQ(buffer.view(), "and used again");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
