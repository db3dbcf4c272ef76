#include "base/host_port.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace lockstep {
namespace THIS_FILE {

std::string error_for(std::string_view text) {
  const auto parsed = parse_host_port(text);
  return parsed ? "" : parsed.error().text;
}

TEST(HostPortErrors, a_url_is_called_a_url) {
  for (const char* text : {"http://localhost:4001", "https://localhost", "tcp://[::1]:4002/"})
    EXPECT_TRUE(error_for(text).contains("not a URL")) << error_for(text);
  EXPECT_TRUE(error_for("::1:4001").contains("IPv6"));
}

TEST(HostPortErrors, a_password_is_not_printed) {
  for (const char* text : {"http://ops:tulip@db:4001", "ops:tulip@db:4001", "ops:tu@lip@db:4001"})
    EXPECT_EQ(error_for(text),
              "address \"***@db:4001\": must be host:port, without a user name or password");
}

}  // namespace THIS_FILE
}  // namespace lockstep
