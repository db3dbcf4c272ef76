// What a stranger may ask for with his first message.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>

#include "tests/certificates.h"
#include "tls/channel.h"

namespace lockstep::tls {
namespace THIS_FILE {

using State = Channel::State;

// OpenSSL compares every key share with every group.
TEST(ClientHello, a_client_that_knows_thousands_of_groups_is_not_listened_to) {
  Certificates certificates;
  certificates.make("node");
  const auto context = Context::open({.cert_file = certificates.cert("node"),
                                      .key_file = certificates.key("node"),
                                      .verify = false});
  ASSERT_TRUE(context) << context.error().text;
  const auto number = [](std::size_t value) {
    return std::string{static_cast<char>(value >> 8), static_cast<char>(value)};
  };
  const auto list = [&](const std::string& bytes) { return number(bytes.size()) + bytes; };
  const auto state_with = [&](std::size_t groups) {
    std::string names;
    for (std::size_t i = 0; i < groups; ++i) names += "\xfe\x01";
    names += number(0x1d);  // X25519
    const std::string extensions =
        number(43) + list("\x02\x03\x04") + number(10) + list(list(names)) + number(13) +
        list(list("\x04\x03")) + number(51) + list(list(number(0x1d) + list(std::string(32, 'k'))));
    const std::string body = "\x03\x03" + std::string(32, 'r') + '\0' + list("\x13\x01") + "\x01" +
                             '\0' + list(extensions);
    const std::string hello = std::string("\x01\0", 2) + list(body);
    const std::string record = "\x16\x03\x01" + list(hello);
    std::array<int, 2> pair{};
    EXPECT_EQ(0, ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair.data()));
    EXPECT_EQ(::send(pair[1], record.data(), record.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(record.size()));
    const State state = Channel(*context, pair[0]).handshake().state;
    for (const int each : pair) ::close(each);
    return state;
  };
  EXPECT_EQ(state_with(20), State::wants_read);
  EXPECT_EQ(state_with(2000), State::failed);
}

}  // namespace THIS_FILE
}  // namespace lockstep::tls
