// The texts of tickets and stamps. A client may keep one across an upgrade of its node.
#include "node/stream/ticket.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <tuple>

namespace lockstep::node {
namespace THIS_FILE {

auto members_of(const wire::Stamp& stamp) {
  return std::tuple(stamp.now.unix_ms, stamp.seed.low, stamp.seed.high);
}

TEST(Ticket, has_the_text_of_format_1) {
  const Ticket ticket{
      .stream = 0x9f3c, .owner = UINT64_MAX, .term = Term{2}, .index = LogIndex{26}};
  EXPECT_EQ(encode_ticket(ticket), "1.9f3c.ffffffffffffffff.2.1a");
  EXPECT_EQ(decode_ticket("1.9f3c.ffffffffffffffff.2.1a"), ticket);
}

TEST(Ticket, a_stamp_has_the_text_of_format_1) {
  const wire::Stamp stamp{.now = {1'700'000'000'000}, .seed = {0x5eed, UINT64_MAX}};
  EXPECT_EQ(encode_stamp(stamp), "1.18bcfe56800.5eed.ffffffffffffffff");
  EXPECT_EQ(members_of(decode_stamp("1.18bcfe56800.5eed.ffffffffffffffff").value()),
            members_of(stamp));
}

TEST(Ticket, extreme_numbers_read_back) {
  for (const std::uint64_t n : {std::uint64_t{0}, std::uint64_t{1} << 63U, UINT64_MAX}) {
    const Ticket ticket{.stream = n, .owner = ~n, .term = Term{n}, .index = LogIndex{~n}};
    EXPECT_EQ(decode_ticket(encode_ticket(ticket)), ticket);
    const wire::Stamp stamp{.now = {static_cast<std::int64_t>(n)}, .seed = {~n, n}};
    EXPECT_EQ(members_of(decode_stamp(encode_stamp(stamp)).value()), members_of(stamp));
  }
}

TEST(Ticket, a_malformed_text_is_refused) {
  // With one more number, each is a malformed ticket.
  for (const std::string text : {"", "1", "1.", "1.a.b", "1.a.b.c.d", "2.a.b.c", "11.a.b.c",
                                 " 1.a.b.c", "1.a.b.c ", "1.a.b.c.", "1.a..c", "1.a,b.c", "1.a.g.c",
                                 "1.-a.b.c", "1.+a.b.c", "1.0xa.b.c", "1.10000000000000000.b.c"}) {
    EXPECT_FALSE(decode_stamp(text)) << text;
    EXPECT_FALSE(decode_ticket(text + ".d")) << text;
  }
  EXPECT_TRUE(decode_stamp("1.a.b.c"));
  EXPECT_TRUE(decode_ticket("1.a.b.c.d"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
