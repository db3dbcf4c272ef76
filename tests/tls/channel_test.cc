// Both ends of a connection in one process: who is let in, who is not, and why not.
#include "tls/channel.h"

#include <gtest/gtest.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <memory>
#include <optional>

#include "tests/certificates.h"
#include "tls/secret.h"

namespace lockstep::tls {
namespace THIS_FILE {

using State = Channel::State;

std::string text_of(const Result<std::shared_ptr<const Context>>& opened) {
  return opened ? "" : opened.error().text;
}

class ChannelTest : public testing::Test {
 protected:
  ChannelTest() {
    EXPECT_EQ(
        0, ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, sockets_.data()));
    certificates_.make("node");
    certificates_.make("client");
    server_.side = Side::server;
    server_.cert_file = certificates_.cert("node");
    server_.key_file = certificates_.key("node");
    server_.ca_file = certificates_.ca();
    server_.verify = false;
    client_.side = Side::client;
    client_.ca_file = certificates_.ca();
  }
  ~ChannelTest() override {
    for (const int each : sockets_) close(each);
  }
  static void close(int socket) {
    if (socket >= 0) ::close(socket);
  }
  static std::shared_ptr<const Context> context(const Settings& settings) {
    auto opened = Context::open(settings);
    EXPECT_TRUE(opened) << text_of(opened);
    return opened ? *opened : nullptr;
  }
  void show(const std::string& name) {
    client_.cert_file = certificates_.cert(name);
    client_.key_file = certificates_.key(name);
  }

  // Both shake hands, until both are done or one has failed, whose reason is returned. A client
  // learns of the server's last word only when it reads.
  std::string meet(const std::string& name = "localhost") {
    near_.emplace(context(server_), sockets_[0]);
    far_.emplace(context(client_), sockets_[1], name);
    State server = State::wants_read;
    State client = State::wants_read;
    for (int i = 0; i < 100 && (server != State::done || client != State::done); ++i) {
      if (client != State::done) client = far_->handshake().state;
      if (client == State::failed) return "client: " + far_->trouble();
      if (server != State::done) server = near_->handshake().state;
      if (server == State::failed) return "server: " + near_->trouble();
    }
    return server == State::done && client == State::done ? "" : "no end";
  }
  static std::string read(Channel& channel) {
    std::array<char, 64> room{};
    const auto got = channel.read(room);
    return got.state == State::done ? std::string(room.data(), got.bytes) : "nothing";
  }

  Certificates certificates_;
  std::array<int, 2> sockets_{-1, -1};
  Settings server_;
  Settings client_;
  std::optional<Channel> near_;
  std::optional<Channel> far_;
};

TEST_F(ChannelTest, what_one_side_writes_the_other_reads) {
  ASSERT_EQ(meet(), "");
  EXPECT_EQ(read(*near_), "nothing");
  EXPECT_EQ(far_->write("hello").bytes, 5u);
  EXPECT_EQ(read(*near_), "hello");
  EXPECT_EQ(near_->write("and you").bytes, 7u);
  EXPECT_EQ(read(*far_), "and you");
}

TEST_F(ChannelTest, an_end_is_told_from_a_cut) {
  ASSERT_EQ(meet(), "");
  std::array<char, 8> room{};
  far_->end();
  EXPECT_EQ(near_->read(room).state, State::ended);
  close(std::exchange(sockets_[0], -1));
  EXPECT_EQ(far_->read(room).state, State::failed);
  EXPECT_NE(far_->trouble(), "");
}

TEST_F(ChannelTest, a_long_text_waits_for_its_reader) {
  ASSERT_EQ(meet(), "");
  const std::string text(1u << 20, 'x');
  std::size_t sent = 0;
  std::size_t got = 0;
  bool waited = false;
  std::array<char, 5000> room{};
  while (got < text.size()) {
    if (sent < text.size()) {
      const auto progress = far_->write(std::string_view(text).substr(sent));
      ASSERT_NE(progress.state, State::failed) << far_->trouble();
      sent += progress.bytes;
      if (progress.state != State::wants_write) continue;
      waited = true;
    }
    const auto progress = near_->read(room);
    ASSERT_NE(progress.state, State::failed) << near_->trouble();
    got += progress.bytes;
  }
  EXPECT_TRUE(waited);
  EXPECT_EQ(sent, text.size());
}

TEST_F(ChannelTest, a_server_must_be_who_it_is_taken_for) {
  EXPECT_EQ(meet("127.0.0.1"), "");
}
TEST_F(ChannelTest, another_name_is_refused) {
  EXPECT_EQ(meet("example.com"), "client: its certificate was rejected: hostname mismatch");
}
TEST_F(ChannelTest, another_address_is_refused) {
  EXPECT_EQ(meet("127.0.0.2"), "client: its certificate was rejected: IP address mismatch");
}

TEST_F(ChannelTest, an_unknown_signer_is_refused) {
  const Certificates others;
  client_.ca_file = others.ca();
  EXPECT_TRUE(meet().starts_with("client: its certificate was rejected: ")) << far_->trouble();
}
TEST_F(ChannelTest, whoever_does_not_care_is_let_in) {
  const Certificates others;
  client_.ca_file = others.ca();
  client_.verify = false;
  EXPECT_EQ(meet("example.com"), "");
}
TEST_F(ChannelTest, an_expired_certificate_is_refused) {
  certificates_.make("node", -1);
  EXPECT_EQ(meet(), "client: its certificate was rejected: certificate has expired");
}
TEST_F(ChannelTest, a_certificate_may_be_believed_by_itself) {
  client_.ca_file = certificates_.cert("node");
  EXPECT_EQ(meet(), "");
}

TEST_F(ChannelTest, keys_are_drawn_anew_for_each_connection) {
  const auto server = context(server_);
  const STACK_OF(SSL_CIPHER)* const ciphers = SSL_CTX_get_ciphers(server->native());
  ASSERT_GT(sk_SSL_CIPHER_num(ciphers), 0);
  for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); ++i)
    EXPECT_NE(SSL_CIPHER_get_kx_nid(sk_SSL_CIPHER_value(ciphers, i)), NID_kx_rsa);
}
TEST_F(ChannelTest, clients_show_their_certificate_where_one_is_wanted) {
  server_.verify = true;
  show("client");
  EXPECT_EQ(meet(), "");
}
TEST_F(ChannelTest, clients_without_one_are_refused) {
  server_.verify = true;
  EXPECT_EQ(meet(), "server: peer did not return a certificate");
}
TEST_F(ChannelTest, clients_with_a_strangers_one_are_refused) {
  server_.verify = true;
  Certificates others;
  others.make("client");
  client_.cert_file = others.cert("client");
  client_.key_file = others.key("client");
  EXPECT_TRUE(meet().starts_with("server: its certificate was rejected: ")) << near_->trouble();
}
TEST_F(ChannelTest, clients_with_a_hundred_are_not_listened_to) {
  server_.verify = true;
  show("client");
  std::ifstream one(client_.cert_file);
  const std::string certificate{std::istreambuf_iterator<char>(one), {}};
  client_.cert_file = certificates_.folder() + "/many";
  std::ofstream many(client_.cert_file);
  for (int i = 0; i < 100; ++i) many << certificate;
  many.close();
  EXPECT_EQ(meet(), "server: excessive message size");
}

TEST_F(ChannelTest, the_common_name_must_be_that_very_one) {
  server_.verify = true;
  server_.common_name = "client";
  show("client");
  EXPECT_EQ(meet(), "");
}
TEST_F(ChannelTest, a_clients_certificate_does_not_make_a_server) {
  server_.verify = server_.for_servers = true;
  certificates_.make("client", 5, false);
  show("client");
  EXPECT_EQ(meet(),
            "server: its certificate was rejected: its extended key usage does not allow server "
            "authentication");
}

TEST_F(ChannelTest, a_servers_certificate_may_be_shown_by_a_client) {
  server_.verify = server_.for_servers = true;
  show("client");
  EXPECT_EQ(meet(), "");
}

TEST_F(ChannelTest, another_common_name_is_refused) {
  server_.verify = true;
  server_.common_name = "clien";
  show("client");
  EXPECT_EQ(meet(), "server: its certificate was rejected: its Common Name is not clien");
}

// A client that answers to no Channel.
class KeyChangesTest : public ChannelTest {
 protected:
  void meet_raw() {
    near_.emplace(context(server_), sockets_[0]);
    context_ = context(client_);
    raw_.reset(SSL_new(context_->native()));
    SSL_set_fd(raw_.get(), sockets_[1]);
    SSL_set_connect_state(raw_.get());
    State server = State::wants_read;
    for (int i = 0; i < 100 && server != State::done; ++i) {
      (void)SSL_do_handshake(raw_.get());
      server = near_->handshake().state;
    }
    ASSERT_EQ(server, State::done) << near_->trouble();
  }
  void change_keys(int times) {
    for (int i = 0; i < times; ++i) {
      ASSERT_EQ(SSL_key_update(raw_.get(), SSL_KEY_UPDATE_NOT_REQUESTED), 1);
      ASSERT_EQ(SSL_do_handshake(raw_.get()), 1);
    }
  }
  void say(std::string_view text) {
    ASSERT_GT(SSL_write(raw_.get(), text.data(), static_cast<int>(text.size())), 0);
  }

 private:
  struct Free {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };
  std::shared_ptr<const Context> context_;
  std::unique_ptr<SSL, Free> raw_;
};

TEST_F(KeyChangesTest, keys_may_change_between_words) {
  meet_raw();
  for (int i = 0; i < 10; ++i) {
    change_keys(2);
    say("hello");
    EXPECT_EQ(read(*near_), "hello");
  }
  for (int i = 0; i < 1 << 14; ++i) {
    say(std::string(64, 'x'));
    ASSERT_EQ(read(*near_).size(), 64u);
  }
  change_keys(20);
  say("hello");
  EXPECT_EQ(read(*near_), "hello");
}
TEST_F(KeyChangesTest, words_between_them_do_not_make_many_changes_cheap) {
  meet_raw();
  for (int i = 0; i < 10; ++i) {
    change_keys(10);
    say("x");
    if (read(*near_) == "nothing") break;
  }
  EXPECT_NE(near_->trouble(), "");
}
TEST_F(KeyChangesTest, who_does_nothing_but_change_keys_is_cut_off) {
  meet_raw();
  change_keys(100);
  say("hello");
  EXPECT_EQ(read(*near_), "nothing");
  EXPECT_NE(near_->trouble(), "");
}

TEST_F(ChannelTest, a_handshake_in_crumbs_is_not_read_to_its_end) {
  near_.emplace(context(server_), sockets_[0]);
  // The first bytes of a long ClientHello, each in a record of its own.
  std::string crumbs;
  for (int i = 0; i < 1000; ++i)
    crumbs += std::string("\x16\x03\x01\x00\x01", 5) + (i == 0 ? '\x01' : i < 4 ? '\0' : 'x');
  crumbs[2 * 6 - 1] = '\x01';  // 64 KiB
  ASSERT_EQ(::send(sockets_[1], crumbs.data(), crumbs.size(), MSG_NOSIGNAL),
            static_cast<ssize_t>(crumbs.size()));
  EXPECT_EQ(near_->handshake().state, State::failed);
  EXPECT_EQ(near_->trouble(), "the handshake has more than 256 TLS records");
}

TEST_F(ChannelTest, plain_http_is_recognised) {
  server_.speaks_http = true;
  near_.emplace(context(server_), sockets_[0]);
  ASSERT_GT(::send(sockets_[1], "GET / HTTP/1.1\r\n\r\n", 18, MSG_NOSIGNAL), 0);
  EXPECT_EQ(near_->handshake().state, State::failed);
  EXPECT_TRUE(near_->heard_http());
}

class SecretTest : public ChannelTest {
 protected:
  SecretTest() { server_ = {.side = Side::server}, client_ = {.side = Side::client}; }
  const std::string one_ = draw_secret();
  const std::string two_ = draw_secret();
};

TEST_F(SecretTest, who_knows_it_is_let_in) {
  server_.secrets = client_.secrets = {one_};
  ASSERT_EQ(meet(""), "");
  EXPECT_EQ(far_->write("hello").bytes, 5u);
  EXPECT_EQ(read(*near_), "hello");
}
TEST_F(SecretTest, the_second_one_is_as_good_to_a_server) {
  server_.secrets = {two_, one_};
  client_.secrets = {one_, two_};
  EXPECT_EQ(meet(""), "");
}
TEST_F(SecretTest, another_secret_is_refused) {
  server_.secrets = {one_};
  client_.secrets = {two_};
  EXPECT_TRUE(meet("").starts_with("server: ")) << near_->trouble();
}
TEST_F(SecretTest, a_client_that_knows_none_is_refused) {
  server_.secrets = {one_};
  client_.verify = false;
  EXPECT_TRUE(meet("").starts_with("server: ")) << near_->trouble();
}
TEST_F(SecretTest, a_server_that_knows_none_is_refused_whatever_it_shows) {
  server_.cert_file = certificates_.cert("node");
  server_.key_file = certificates_.key("node");
  server_.verify = false;
  client_.secrets = {one_};
  EXPECT_TRUE(meet("").starts_with("client: ")) << far_->trouble();
}

TEST(Secrets, are_read_from_a_file) {
  const std::string one(32, 'a');
  const std::string two(40, 'b');
  EXPECT_EQ(*parse_secrets("# new\n " + one + " \r\n\n" + two), (std::vector{one, two}));
  EXPECT_EQ(parse_secrets("# none\n\n").error().text, "the file holds no secret");
  EXPECT_TRUE(
      parse_secrets("\n" + one.substr(1)).error().text.starts_with("line 2: a secret must"));
  EXPECT_EQ(parse_secrets(one + "\n" + two + "\n" + one).error().text,
            "the file holds more than two secrets; comment lines must begin with #");
  EXPECT_TRUE(parse_secrets(draw_secret()));
  EXPECT_NE(draw_secret(), draw_secret());
}

TEST_F(ChannelTest, files_that_are_no_good_are_named) {
  Settings settings = server_;
  settings.cert_file = "/nowhere.pem";
  EXPECT_EQ(
      text_of(Context::open(settings)),
      "certificate /nowhere.pem: cannot read a PEM file at this path (No such file or directory)");
  settings = server_;
  settings.key_file = certificates_.key("client");
  EXPECT_EQ(text_of(Context::open(settings)),
            "key " + settings.key_file + " does not match certificate " + settings.cert_file);
  settings = server_;
  settings.ca_file = certificates_.key("node");
  EXPECT_TRUE(text_of(Context::open(settings)).starts_with("CA certificate " + settings.ca_file));
}

TEST_F(ChannelTest, nobody_is_asked_for_the_password_of_a_key) {
  std::FILE* const file = std::fopen(server_.key_file.c_str(), "w");
  ASSERT_NE(file, nullptr);
  EVP_PKEY* const key = EVP_EC_gen("P-256");
  EXPECT_EQ(PEM_write_PrivateKey(file, key, EVP_aes_128_cbc(), nullptr, 0, nullptr,
                                 const_cast<char*>("password")),
            1);
  EVP_PKEY_free(key);
  std::fclose(file);
  EXPECT_EQ(text_of(Context::open(server_)),
            "key " + server_.key_file + " is encrypted; remove its passphrase with `openssl pkey`");
}

TEST_F(ChannelTest, the_end_of_a_certificate_is_known) {
  const auto expires = context(server_)->expires();
  ASSERT_TRUE(expires);
  EXPECT_LT(*expires, Certificates::in_days(5));
  EXPECT_GT(*expires, Certificates::in_days(4));
  EXPECT_FALSE(context(client_)->expires());
}

}  // namespace THIS_FILE
}  // namespace lockstep::tls
