// Tests of -disco-mode, -disco-config and -disco-key.
#include "host/config/discovery_config.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

namespace lockstep::host {
namespace THIS_FILE {

Result<DiscoveryConfig> parsed(const std::string& mode, const std::string& json) {
  Config config;
  config.disco_mode = mode;
  config.disco_config = json;
  config.bootstrap_expect = mode.starts_with("dns") ? 3 : 0;
  return read_discovery_config(config);
}

std::string error_of(const Result<DiscoveryConfig>& result) {
  return result ? "" : result.error().text;
}

TEST(DiscoveryConfig, defaults_are_those_of_rqlite) {
  EXPECT_EQ(parsed("dns", "").value().dns.name, "rqlite");
  EXPECT_EQ(parsed("dns-srv", "").value().dns.service, "rqlite");
  const KvConfig etcd = parsed("etcd-kv", "").value().kv;
  EXPECT_EQ(etcd.key, "/rqlite/leader");
  EXPECT_EQ(to_string(etcd.endpoints.at(0).address), "localhost:2379");
  const KvConfig consul = parsed("consul-kv", "").value().kv;
  EXPECT_EQ(consul.key, "rqlite/leader");
  EXPECT_EQ(to_string(consul.endpoints.at(0).address), "127.0.0.1:8500");
}

TEST(DiscoveryConfig, variables_are_expanded_in_both_forms) {
  ::setenv("DISCOVERY_TEST_NAME", "db", 1);
  const auto result = parsed(
      "etcd-kv",
      R"({"username": "$DISCOVERY_TEST_NAME-${DISCOVERY_TEST_NAME}x", "password": "a$-${"})");
  const Login login = result.value().kv.login.value_or(Login{});
  EXPECT_EQ(login.user, "db-dbx");
  EXPECT_EQ(login.password, "a$-${");
}

TEST(DiscoveryConfig, pem_in_a_variable_may_have_real_or_escaped_line_breaks) {
  for (const char* pem : {"-----BEGIN X-----\nAA\n", R"(-----BEGIN X-----\nAA\n)"}) {
    ::setenv("DISCOVERY_TEST_PEM", pem, 1);
    const auto result = parsed("etcd-kv", R"({"tls_config": {"ca_pem": "$DISCOVERY_TEST_PEM"}})");
    EXPECT_EQ(result.value().kv.ca.text, "-----BEGIN X-----\nAA\n");
  }
}

TEST(DiscoveryConfig, file_may_have_a_byte_order_mark_and_crlf) {
  const std::string path = testing::TempDir() + "discovery_config_test.json";
  std::ofstream(path) << "\xef\xbb\xbf{\r\n  \"Name\": \"db.example\",\r\n  \"port\": 7\r\n}\r\n";
  const DnsConfig dns = parsed("dns", path).value().dns;
  EXPECT_EQ(dns.name, "db.example");
  EXPECT_EQ(dns.port, 7);
  EXPECT_EQ(std::remove(path.c_str()), 0);
}

TEST(DiscoveryConfig, endpoints_may_be_urls) {
  const KvConfig etcd =
      parsed("etcd-kv", R"({"endpoints": ["https://a/", "http://[::1]:2379", "b:1"]})").value().kv;
  ASSERT_EQ(etcd.endpoints.size(), 3U);
  EXPECT_TRUE(etcd.endpoints[0].https);
  EXPECT_EQ(to_string(etcd.endpoints[0].address), "a:443");
  EXPECT_EQ(etcd.endpoints[1].address.host, "::1");
  EXPECT_FALSE(etcd.endpoints[2].https);
}

TEST(DiscoveryConfig, errors_name_the_key_and_no_secret) {
  const std::vector<std::array<std::string, 3>> cases{
      {"zookeeper", "", "unknown mode \"zookeeper\""},
      {"", "{}", "-disco-config requires -disco-mode"},
      {"dns", "/no/such/file.json", "/no/such/file.json"},
      {"dns", R"({"nmae": "hunter2"})", "\"nmae\" is not a known key; the keys are name, port"},
      {"dns", R"({"name": "db:4002"})", "\"name\" must be a DNS name"},
      {"dns", R"({"port": "4002"})", "\"port\" must be a whole number"},
      {"dns", R"({"port": 65536})", "\"port\" must be from 1 to 65535"},
      {"dns", R"({"name": "$DISCOVERY_UNSET"})",
       "column 11: the environment variable DISCOVERY_UNSET"},
      {"etcd-kv", R"({"password": "$hunter2"})", "is not set"},
      {"etcd-kv", R"({"dial-timeout": "soon"})", "must be a duration"},
      {"dns-srv", R"({"service": "_raft"})", "without the leading underscore"},
      {"etcd-kv", R"({"password": "hunter2",})", "line 1"},
      {"etcd-kv", R"({"password": "hunter2"})", "requires \"username\""},
      {"etcd-kv", R"({"endpoints": "a:1"})", "must be an array of strings"},
      {"etcd-kv", R"({"endpoints": ["http://u:hunter2@a:1"]})", "\"endpoints\" must hold"},
      {"consul-kv", R"({"token": "hunter2 X: y"})", "\"token\" must hold one token"},
      {"consul-kv", R"({"token": "hunter2\r\nX: y"})", "\"token\" has a control character"},
      {"consul-kv", R"({"tls_config": {"key_pem": "hunter2"}})", "\"tls_config.key_pem\" must be"},
      {"consul-kv", R"({"tls_config": {"cert_file": "a"}})", "both a certificate and its key"},
  };
  for (const auto& [mode, json, expected] : cases) {
    const std::string error = error_of(parsed(mode, json));
    EXPECT_TRUE(error.contains(expected)) << json << ": " << error;
    EXPECT_FALSE(error.contains("hunter2")) << error;
  }
}

TEST(DiscoveryConfig, contradicting_flags_are_refused) {
  Config config;
  config.disco_key = "orders";
  EXPECT_EQ(error_of(read_discovery_config(config)), "flag -disco-key requires -disco-mode");
  config.disco_mode = "dns";
  EXPECT_TRUE(error_of(read_discovery_config(config)).contains("needs -bootstrap-expect"));
  config.non_voter = true;
  EXPECT_EQ(error_of(read_discovery_config(config)), "");
  config.join = {"a:4002"};
  EXPECT_TRUE(error_of(read_discovery_config(config)).contains("combined with -join"));
  config = {};
  config.disco_mode = "etcd-kv";
  config.bootstrap_expect = 3;
  EXPECT_TRUE(error_of(read_discovery_config(config)).contains("-bootstrap-expect cannot be"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
