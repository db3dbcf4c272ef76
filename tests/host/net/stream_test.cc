// A TLS connection as whoever writes to it sees it.
#include "host/net/stream.h"

#include <gtest/gtest.h>
#include <openssl/bio.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>

#include "tests/certificates.h"

namespace lockstep::host {
namespace THIS_FILE {

class StreamTest : public testing::Test {
 protected:
  StreamTest() : stream_(io_), client_context_(SSL_CTX_new(TLS_client_method())) {
    EXPECT_EQ(0, ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets_.data()));
    SSL_CTX_set_max_proto_version(client_context_, TLS1_2_VERSION);
    client_ = SSL_new(client_context_);
    // A ClientHello of more than one record.
    SSL_set_max_send_fragment(client_, 512);
    SSL_set_cipher_list(client_, "ALL:@SECLEVEL=0");
    SSL_set_tlsext_host_name(client_, std::string(250, 'x').c_str());
    SSL_set_fd(client_, sockets_[1]);
    SSL_set_connect_state(client_);
  }
  ~StreamTest() override {
    SSL_free(client_);
    SSL_CTX_free(client_context_);
    ::close(sockets_[1]);
  }

  void meet() {
    certificates_.make("node");
    const auto context = tls::Context::open({.cert_file = certificates_.cert("node"),
                                             .key_file = certificates_.key("node"),
                                             .verify = false});
    ASSERT_TRUE(context) << context.error().text;
    auto channel = std::make_unique<tls::Channel>(*context, sockets_[0]);
    auto state = tls::Channel::State::wants_read;
    for (int i = 0; i < 100 && state != tls::Channel::State::done; ++i) {
      (void)SSL_do_handshake(client_);
      state = channel->handshake().state;
    }
    ASSERT_EQ(state, tls::Channel::State::done) << channel->trouble();
    (void)SSL_do_handshake(client_);
    stream_.assign(sockets_[0], false, std::move(channel));
  }
  // What the client says to shake hands once more.
  std::string another_hello() {
    SSL_set0_wbio(client_, BIO_new(BIO_s_mem()));
    EXPECT_EQ(SSL_renegotiate_abbreviated(client_), 1);
    (void)SSL_do_handshake(client_);
    char* bytes = nullptr;
    const long size = BIO_get_mem_data(SSL_get_wbio(client_), &bytes);
    return {bytes, static_cast<std::size_t>(size)};
  }
  void send(std::string_view bytes) {
    EXPECT_EQ(::send(sockets_[1], bytes.data(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
  }

  boost::asio::io_context io_;
  Certificates certificates_;
  std::array<int, 2> sockets_{-1, -1};
  Stream stream_;
  SSL_CTX* const client_context_;
  SSL* client_ = nullptr;
};

// Its socket is writable all the time: to wait for that would be to ask again and again.
TEST_F(StreamTest, whoever_sent_half_a_message_of_tls_is_written_to_after_the_rest) {
  meet();
  const std::string hello = another_hello();
  const std::size_t first =
      5 + (static_cast<unsigned char>(hello[3]) << 8) + static_cast<unsigned char>(hello[4]);
  ASSERT_LT(first, hello.size());
  send(std::string_view(hello).substr(0, first));

  std::array<char, 64> room{};
  stream_.async_read_some(boost::asio::buffer(room), [](boost::system::error_code, std::size_t) {});
  boost::system::error_code error;
  const std::string answer = "answer";
  EXPECT_EQ(stream_.write_some(boost::asio::buffer(answer), error), 0u);
  ASSERT_EQ(error, boost::asio::error::would_block);
  bool is_ready = false;
  stream_.async_wait_to_write([&](boost::system::error_code) { is_ready = true; });
  io_.poll();
  EXPECT_FALSE(is_ready);

  send(std::string_view(hello).substr(first));
  while (!is_ready && io_.run_one_for(seconds(10)) > 0) {
  }
  EXPECT_TRUE(is_ready);
  EXPECT_EQ(stream_.write_some(boost::asio::buffer(answer), error), answer.size());
  stream_.close();
  io_.poll();
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
