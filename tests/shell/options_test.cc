#include "shell/options.h"

#include <gtest/gtest.h>

namespace lockstep::shell {
namespace THIS_FILE {

using Words = std::vector<std::string>;

std::string hosts_of(const Words& words, const std::string& variable = "") {
  const auto options = parse_options("lockstep", words, variable);
  if (!options) return options.error().text;
  std::string text;
  for (const HostPort& each : options->nodes.hosts) text += to_string(each) + ' ';
  return text;
}

TEST(Options, hosts_come_from_flags_a_list_or_the_environment) {
  EXPECT_EQ(hosts_of({}), "127.0.0.1:4001 ");
  EXPECT_EQ(hosts_of({"-H", "a", "-p", "5"}), "a:5 ");
  EXPECT_EQ(hosts_of({"--host=a", "--port=5", "-a", "b:6, c:7,a:5"}), "a:5 b:6 c:7 ");
  EXPECT_EQ(hosts_of({"http://a:1/,b,[::1]:2"}), "a:1 b:4001 [::1]:2 ");
  EXPECT_EQ(hosts_of({"-H", "::1"}), "[::1]:4001 ");
  EXPECT_EQ(hosts_of({}, "//a:5"), "a:5 ");
  EXPECT_EQ(hosts_of({}, "http://a"), "a:4001 ");
  EXPECT_EQ(hosts_of({"-p", "9"}, "//a:5"), "127.0.0.1:9 ");
}

TEST(Options, https_is_said_by_a_flag_an_address_or_the_environment) {
  const auto is_https = [](const Words& words, const std::string& variable = "") {
    return parse_options("lockstep", words, variable)->nodes.https;
  };
  EXPECT_TRUE(is_https({"-s", "https"}));
  EXPECT_TRUE(is_https({"https://a:1,b"}));
  EXPECT_TRUE(is_https({}, "https://a:5"));
  EXPECT_FALSE(is_https({"a"}));
  EXPECT_EQ(hosts_of({"-s", "https", "a"}), "a:4001 ");
  const auto options = parse_options("lockstep", {"-i", "-c", "x", "-d", "y", "-k", "z"}, "");
  ASSERT_TRUE(options);
  EXPECT_FALSE(options->nodes.tls.verify);
  EXPECT_EQ(options->nodes.tls.ca_file + options->nodes.tls.cert_file + options->nodes.tls.key_file,
            "xyz");
}

TEST(Options, all_spellings_of_a_flag_are_read) {
  for (const Words& words : {Words{"-t", "5s"}, Words{"-t=5s"}, Words{"--http-timeout", "5s"},
                             Words{"-http-timeout=5s"}})
    EXPECT_EQ(parse_options("lockstep", words, "")->settings.timeout, seconds(5)) << words[0];
  const auto options = parse_options(
      "lockstep", {"-e", "SELECT 1", "-m", "csv", "-l", "none", "-u", "a:b:c", "-P", "x/"}, "");
  ASSERT_TRUE(options);
  EXPECT_EQ(options->execute, Words{"SELECT 1"});
  EXPECT_TRUE(options->settings.bail);
  EXPECT_EQ(options->settings.look.mode, Mode::csv);
  EXPECT_EQ(options->settings.level, "none");
  EXPECT_EQ(options->nodes.credentials, "a:b:c");
  EXPECT_EQ(options->nodes.prefix, "/x");
  EXPECT_TRUE(parse_options("lockstep", {"-version"}, "")->version);
  EXPECT_TRUE(parse_options("lockstep", {"-h", "-nonsense"}, "")->help);
}

TEST(Options, what_is_wrong_is_said) {
  EXPECT_EQ(hosts_of({"-x"}), "unknown flag -x (-h lists all flags)");
  EXPECT_EQ(hosts_of({"-p"}), "flag -p needs a value");
  EXPECT_EQ(hosts_of({"-b=1"}), "flag -b takes no value");
  EXPECT_EQ(hosts_of({"-s", "ftp"}), "flag -s: must be http or https");
  EXPECT_EQ(hosts_of({"https://a,http://b"}), "all nodes must use the same scheme, http or https");
  EXPECT_EQ(hosts_of({"-d", "a"}), "a client certificate needs both -d CERTIFICATE and -k KEY");
  EXPECT_TRUE(hosts_of({"-s", "https", "-c", "/nowhere"}).contains("/nowhere: cannot read"));
  EXPECT_TRUE(hosts_of({"-t", "5"}).starts_with("flag -t: \"5\" is not a valid duration"));
  EXPECT_EQ(hosts_of({"a", "b"}),
            "unexpected argument \"b\"; separate nodes with commas, and give SQL with -e");
  EXPECT_EQ(hosts_of({"-p", "high"}),
            "address \"127.0.0.1:high\": the port must be a number from 0 to 65535");
  EXPECT_EQ(hosts_of({}, "a:5"), "RQLITE_HOST must be [http:|https:]//HOST[:PORT]");
}

TEST(Options, a_url_gives_scheme_credentials_prefix_and_level) {
  const auto options = parse_options("lockstep", {"HTTPS://bob:p,/@%23@a:5/db1/?level=none,b"}, "");
  ASSERT_TRUE(options) << options.error().text;
  EXPECT_TRUE(options->nodes.https);
  EXPECT_EQ(options->nodes.credentials, "bob:p,/@#");
  EXPECT_EQ(options->nodes.prefix, "/db1");
  EXPECT_EQ(options->settings.level, "none");
  EXPECT_EQ(options->nodes.hosts.size(), 2U);
  EXPECT_EQ(hosts_of({"-H", "http://a:5/"}), "a:5 ");
  EXPECT_EQ(hosts_of({"-H", "http://a", "-p", "6"}), "a:6 ");
  EXPECT_EQ(hosts_of({}, "http://bob:x@a:5"), "a:5 ");
}

TEST(Options, no_error_shows_a_password) {
  for (const Words& words :
       {Words{"http://bob:tulip@a:x"}, Words{"ftp://bob:tulip@a"}, Words{"a", "http://bob:tulip@b"},
        Words{"-ubob:tulip"}, Words{"-H", "http://bob:tulip,7@"}, Words{"http://tulip@a"}}) {
    const auto options = parse_options("lockstep", words, "");
    ASSERT_FALSE(options) << words.back();
    EXPECT_FALSE(options.error().text.contains("tulip")) << options.error().text;
  }
}

TEST(Options, the_name_decides_the_manner) {
  EXPECT_TRUE(parse_options("rqlite", {}, "")->settings.rqlite);
  EXPECT_FALSE(parse_options("lockstep", {}, "")->settings.rqlite);
  EXPECT_TRUE(version_line("rqlite").starts_with("Version "));
  EXPECT_TRUE(version_line("lockstep").starts_with("lockstep "));
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
