// Links between nodes that have keys: who is let in, who is not and what both logs say of it, and
// that strangers' handshakes hold up nobody else's.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <memory>
#include <vector>

#include "host/config/node_keys.h"
#include "host/peer/link.h"
#include "host/peer/peer_listener.h"
#include "host/peer/tcp_peers.h"
#include "tests/host/support/world.h"
#include "tls/issue.h"

namespace lockstep::host {
namespace THIS_FILE {

constexpr std::int64_t kDayMs = 24 * 3600 * 1000;

WallTime days_from_now(std::int64_t days) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<milliseconds>(now).count() + days * kDayMs};
}

class SecureLinks : public testing::Test {
 protected:
  std::string write(const std::string& name, const std::string& text) {
    const std::string path = folder_.path() + "/" + name;
    std::ofstream(path, std::ios::trunc) << text;
    return path;
  }

  // An authority by that name, and its certificate in a file.
  tls::Identity authority(const std::string& name) {
    const auto made = tls::issue({.common_name = name,
                                  .begin = days_from_now(-2),
                                  .end = days_from_now(9),
                                  .signs_others = true},
                                 nullptr);
    EXPECT_TRUE(made);
    write(name + ".pem", made->certificate);
    return *made;
  }
  // A node with a certificate of that authority, which has to show one itself.
  Config node(const std::string& ca, const tls::Identity& signer, const std::string& reached_at,
              std::int64_t valid_days = 9) {
    const auto made = tls::issue({.common_name = "node",
                                  .names = {reached_at},
                                  .begin = days_from_now(-2),
                                  .end = days_from_now(valid_days)},
                                 &signer);
    EXPECT_TRUE(made);
    const std::string name = "node" + std::to_string(++nodes_);
    Config config;
    config.node_cert = write(name + ".pem", made->certificate);
    config.node_key = write(name + ".key", made->key);
    config.node_ca_cert = folder_.path() + "/" + ca + ".pem";
    config.node_verify_client = true;
    return config;
  }
  Config node_with_secrets(const std::string& text) {
    Config config;
    config.cluster_secret_file = write("secret" + std::to_string(++nodes_), text);
    return config;
  }
  static std::string secret(char letter) { return std::string(40, letter) + "\n"; }

  std::shared_ptr<const NodeKeys> keys(const Config& config, RecordingLog& log) {
    EXPECT_TRUE(check_node_keys(config));
    auto opened = open_node_keys(config, log);
    EXPECT_TRUE(opened) << opened.error().text;
    return opened.value_or(nullptr);
  }

  void listen(const Config& config, std::uint16_t port = 0) {
    const auto socket = listen_on({.host = "127.0.0.1", .port = port});
    ASSERT_TRUE(socket);
    port_ = socket->port;
    listener_keys_ = keys(config, listeners_log_);
    const ListenerOptions options{.keys = listener_keys_, .handshakes_max = 64};
    listener_ = std::make_unique<PeerListener>(loop_, listeners_log_, *socket, options,
                                               [this](std::string_view frame) {
                                                 frames_.emplace_back(frame);
                                                 return true;
                                               });
  }
  std::unique_ptr<TcpPeers> connect(const Config& config) {
    PeersOptions options;
    options.keys = keys(config, peers_log_);
    options.trial = milliseconds(50);
    return std::make_unique<TcpPeers>(loop_, peers_log_, options);
  }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  // Somebody keeps trying, and both logs say why nothing comes of it.
  void expect_nothing(const Config& config, const std::string& listener_says,
                      const std::string& peers_say) {
    const auto peers = connect(config);
    EXPECT_TRUE(run_until(loop_,
                          [&] {
                            loop_.begin_turn();
                            peers->send(address(), "let me in");
                            return listeners_log_.contains(listener_says) &&
                                   peers_log_.contains(peers_say);
                          }))
        << listener_says << " / " << peers_say;
    // Nor when it tries again; and that is not said each time.
    run_for(loop_, milliseconds(200));
    EXPECT_EQ(std::ranges::count(frames_, "let me in"), 0);
    // A refusal may get lost with its connection, of whose end or reset is told then.
    EXPECT_LE(listeners_log_.count(LogLevel::warning), 4u);
    EXPECT_LE(peers_log_.count(LogLevel::warning), 2u);
  }

  Loop loop_;
  RecordingLog listeners_log_;
  RecordingLog peers_log_;
  TemporaryFolder folder_;
  int nodes_ = 0;
  std::uint16_t port_ = 0;
  std::vector<std::string> frames_;
  std::shared_ptr<const NodeKeys> listener_keys_;
  std::unique_ptr<PeerListener> listener_;
};

TEST_F(SecureLinks, carry_frames_whole_and_in_order) {
  const tls::Identity ca = authority("ca");
  for (const Config& config : {node("ca", ca, "127.0.0.1"), node_with_secrets(secret('a'))}) {
    frames_.clear();
    listen(config);
    const auto peers = connect(config);
    std::vector<std::string> sent;
    for (int i = 0; i < 500; ++i) {
      const auto length = static_cast<std::size_t>(i) * 777 % 50'000;
      sent.push_back(std::to_string(i) + std::string(length, static_cast<char>('a' + i % 26)));
      peers->send(address(), sent.back());
    }
    sent.emplace_back(8u << 20, 'B');
    peers->send(address(), sent.back());
    EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == sent.size(); }));
    EXPECT_TRUE(frames_ == sent);
    EXPECT_EQ(peers->dropped(), 0u);
  }
}

TEST_F(SecureLinks, are_made_again_soon) {
  const Config config = node_with_secrets(secret('a'));
  listen(config);
  const auto peers = connect(config);
  const auto beat = [&] { peers->send(address(), "beat"); };
  beat();
  ASSERT_TRUE(run_until(loop_, [&] { return !frames_.empty(); }));
  listener_.reset();
  ASSERT_TRUE(run_until(loop_, [&] {
    beat();
    return peers_log_.contains("lost the connection to " + address());
  }));
  frames_.clear();
  listen(config, port_);
  EXPECT_TRUE(run_until(loop_, [&] {
    beat();
    return !frames_.empty();
  }));
  EXPECT_TRUE(peers_log_.contains("reconnected to " + address()));
}

TEST_F(SecureLinks, are_not_made_with_who_is_signed_by_another) {
  const tls::Identity ours = authority("ours");
  const tls::Identity theirs = authority("theirs");
  listen(node("ours", ours, "127.0.0.1"));
  Config stranger = node("theirs", theirs, "127.0.0.1");
  expect_nothing(stranger, "the peer does not trust the CA of this node's certificate",
                 "its certificate was rejected: ");
  // Nor if it takes whoever is there.
  stranger.node_no_verify = true;
  expect_nothing(stranger,
                 "its certificate was rejected: ", "the peer does not trust the CA of this node's");
}

TEST_F(SecureLinks, are_not_made_with_an_expired_certificate) {
  const tls::Identity ca = authority("ca");
  listen(node("ca", ca, "127.0.0.1"));
  expect_nothing(node("ca", ca, "127.0.0.1", -1),
                 "its certificate was rejected: certificate has expired",
                 "alert certificate expired");
}

TEST_F(SecureLinks, are_not_made_with_who_is_called_otherwise) {
  const tls::Identity ca = authority("ca");
  listen(node("ca", ca, "other.example"));
  Config config = node("ca", ca, "127.0.0.1");
  expect_nothing(config, "closed the peer connection from 127.0.0.1",
                 "its certificate was rejected: ");
  // All nodes may have one certificate, for one name that none of them is reached at.
  config.node_verify_server_name = "other.example";
  const auto peers = connect(config);
  EXPECT_TRUE(run_until(loop_, [&] {
    loop_.begin_turn();
    peers->send(address(), "hello");
    return !frames_.empty();
  }));
}

TEST_F(SecureLinks, are_made_with_a_certain_common_name_only) {
  const tls::Identity ca = authority("ca");
  Config config = node("ca", ca, "127.0.0.1");
  config.node_verify_common_name = "somebody";
  listen(config);
  expect_nothing(node("ca", ca, "127.0.0.1"),
                 "its certificate was rejected: its Common Name is not somebody",
                 "lost the connection to " + address());
}

TEST_F(SecureLinks, are_not_made_without_the_secret) {
  const tls::Identity ca = authority("ca");
  listen(node_with_secrets(secret('a')));
  expect_nothing(node_with_secrets(secret('b')), "the cluster secrets differ",
                 "the cluster secrets differ");
  expect_nothing(node("ca", ca, "127.0.0.1"), "the cluster secrets differ",
                 "or uses a cluster secret");
}

TEST_F(SecureLinks, say_that_one_side_has_a_secret_and_the_other_certificates) {
  const tls::Identity ca = authority("ca");
  Config config = node("ca", ca, "127.0.0.1");
  config.node_verify_client = false;
  listen(config);
  expect_nothing(node_with_secrets(secret('a')), "or uses a cluster secret",
                 "the peer uses certificates and this node uses -cluster-secret-file");
}

TEST_F(SecureLinks, say_that_only_one_side_has_tls) {
  listen(node_with_secrets(secret('a')));
  expect_nothing({}, "this node uses TLS between nodes and the peer does not",
                 "the peer uses TLS between nodes and this node does not");
}

TEST_F(SecureLinks, say_that_only_the_other_side_has_tls) {
  listen({});
  expect_nothing(node_with_secrets(secret('a')),
                 "the peer uses TLS between nodes and this node does not",
                 "this node uses TLS between nodes and the peer does not");
}

TEST_F(SecureLinks, take_a_second_secret_while_the_first_is_changed) {
  const auto is_heard = [&](const Config& config) {
    frames_.clear();
    const auto peers = connect(config);
    peers->send(address(), "hello");
    return run_until(loop_,
                     [&] { return !frames_.empty() || peers_log_.count(LogLevel::warning) > 0; }) &&
           !frames_.empty();
  };
  Config config = node_with_secrets(secret('a') + secret('b'));
  listen(config);
  EXPECT_TRUE(is_heard(node_with_secrets(secret('a'))));
  EXPECT_TRUE(is_heard(node_with_secrets(secret('b') + secret('a'))));
  EXPECT_FALSE(is_heard(node_with_secrets(secret('c') + secret('a'))));
}

TEST_F(SecureLinks, use_new_files_for_new_links_alone) {
  const Config config = node_with_secrets(secret('a'));
  listen(config);
  const auto old = connect(config);
  old->send(address(), "one");
  ASSERT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
  std::ofstream(config.cluster_secret_file, std::ios::trunc) << secret('b');
  listener_keys_->incoming->refresh(true);
  expect_nothing(node_with_secrets(secret('a')), "the cluster secrets differ",
                 "the cluster secrets differ");
  const auto fresh = connect(config);
  fresh->send(address(), "two");
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 2; }));
  old->send(address(), "three");
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 3; }));
}

TEST_F(SecureLinks, are_made_beside_hundreds_of_handshakes_that_never_end) {
  const Config config = node_with_secrets(secret('a'));
  listen(config);
  const auto old = connect(config);
  old->send(address(), "old");
  ASSERT_TRUE(run_until(loop_, [&] { return frames_.size() == 1; }));
  std::vector<std::unique_ptr<TcpClient>> strangers;
  for (int i = 0; i < 300; ++i) {
    strangers.push_back(std::make_unique<TcpClient>(port_));
    // A record of type handshake that has not come yet.
    EXPECT_TRUE(strangers.back()->send(loop_, std::string("\x16\x03\x01\x02\x00\x01", 6)));
  }
  const auto fresh = connect(config);
  fresh->send(address(), "new");
  old->send(address(), "old");
  EXPECT_TRUE(run_until(loop_, [&] { return frames_.size() == 3; }));
  EXPECT_EQ(peers_log_.count(LogLevel::warning), 0u);
  // Those beyond the bound are gone.
  EXPECT_TRUE(run_until(loop_, [&] { return listener_->links() <= 64 + 2; }));
  EXPECT_TRUE(strangers.front()->closed());
}

// A certificate that opens the Raft port is worth more than any user's password.
TEST_F(SecureLinks, warn_where_others_than_nodes_are_let_in) {
  const tls::Identity signer = authority("ca");
  const auto warning = [&](const Config& config) {
    RecordingLog log;
    keys(config, log);
    return log.contains("from a CA in the system trust store can connect") ? "anybody"
           : log.count(LogLevel::warning) > 0                              ? "something else"
                                                                           : "";
  };
  Config config = node("ca", signer, "127.0.0.1");
  EXPECT_STREQ(warning(config), "");
  config.node_ca_cert.clear();
  EXPECT_STREQ(warning(config), "anybody");
  config.node_verify_common_name = "node";
  EXPECT_STREQ(warning(config), "");
}

TEST(NodeKeys, are_refused_in_words_that_name_the_flags) {
  TemporaryFolder folder;
  const std::string file = folder.path() + "/some";
  std::ofstream(file) << "text";
  const auto says = [](Config config) {
    const auto checked = check_node_keys(config);
    return checked ? std::string() : checked.error().text;
  };
  Config config;
  EXPECT_EQ(says(config), "");
  config.node_cert = file;
  EXPECT_EQ(says(config), "either both -node-cert and -node-key must be set, or neither");
  config.node_key = folder.path() + "/none";
  EXPECT_EQ(says(config), "flag -node-key: " + config.node_key + " does not exist");
  config.node_key = file;
  config.node_verify_common_name = "x";
  EXPECT_EQ(says(config), "-node-verify-common-name requires -node-verify-client");
  config.node_verify_client = true;
  EXPECT_EQ(says(config), "");
  config.cluster_secret_file = file;
  EXPECT_EQ(says(config),
            "flag -cluster-secret-file cannot be combined with -node-cert: "
            "nodes use either a shared secret or certificates");
  config = {};
  config.node_verify_client = true;
  EXPECT_EQ(says(config), "-node-verify-client requires -node-cert and -node-key");
  config = {};
  config.node_no_verify = true;
  EXPECT_EQ(says(config), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
