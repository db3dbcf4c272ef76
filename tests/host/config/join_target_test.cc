#include "host/config/join_target.h"

#include <gtest/gtest.h>

namespace lockstep::host {
namespace THIS_FILE {

TEST(JoinTarget, is_an_address_or_a_url) {
  const auto read = [](std::string_view text) {
    const auto target = parse_join_target(text);
    return target ? to_string(target->address) + (target->https  ? " https"
                                                  : target->http ? " http"
                                                                 : "")
                  : target.error().text;
  };
  EXPECT_EQ(read("a:1"), "a:1");
  EXPECT_EQ(read("http://a:1/"), "a:1 http");
  // As everywhere, a URL may leave its port out.
  EXPECT_EQ(read("http://a"), "a:80 http");
  EXPECT_EQ(read("https://[::1]/"), "[::1]:443 https");
  EXPECT_EQ(read("a"), "address \"a\": must be host:port");
  EXPECT_EQ(read("http://"), "http:// is not an address that this node can connect to");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
