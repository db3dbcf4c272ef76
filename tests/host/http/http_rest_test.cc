// Files to load are in work while they are still coming, and are never held whole.
#include "host/http/http_rest.h"

#include "tests/host/support/http_fixture.h"

namespace lockstep::host {
namespace THIS_FILE {

std::string file_of(std::size_t bytes) {
  return std::string("SQLite format 3\0", 16) + std::string(bytes - 16, 'L');
}

// Longer than any body may be that is held.
TEST_F(HttpServerTest, a_file_to_load_is_taken_as_it_comes) {
  options_.body_bytes_max = 8u << 20;
  serve();
  TcpClient client(port_);
  const std::string file = file_of(20u << 20);
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(client.send(loop_, "POST /db/load?x HTTP/1.1\r\nHost: a\r\nContent-Length: " +
                                       std::to_string(file.size()) + "\r\n\r\n" + file));
    ASSERT_TRUE(until([&] {
      return count(client.received(), "\r\n\r\n" + std::to_string(file.size())) ==
             static_cast<std::size_t>(i) + 1;
    }));
  }
  EXPECT_LT(requests_[0].body.size(), 5u << 20);
  EXPECT_LT(server_->held_bytes(), 1u << 20);
  const std::string text(9u << 20, 'S');
  client.send(loop_, "POST /boot HTTP/1.1\r\nHost: a\r\nContent-Length: " +
                         std::to_string(text.size()) + "\r\n\r\n" + text);
  EXPECT_TRUE(until([&] { return count(client.received(), "HTTP/1.1 413 ") == 1; }));
}

TEST_F(HttpServerTest, a_file_may_be_refused_before_it_is_there_and_its_client_may_leave) {
  options_.body_bytes_max = 64u << 20;
  hold_ = true;
  serve();
  const std::string head = "POST /boot HTTP/1.1\r\nHost: a\r\nContent-Length: 99000000\r\n\r\n";
  EXPECT_TRUE(ask(head + file_of(6u << 20)).starts_with("HTTP/1.1 500 "));
  hold_ = false;
  {
    TcpClient client(port_);
    client.send(loop_, head + file_of(6u << 20));
    ASSERT_TRUE(until([&] { return requests_.size() == 2; }));
  }
  EXPECT_TRUE(
      until([&] { return broken_ == std::vector<std::string>{"the client disconnected"}; }));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
