#include "client/paths/address_list.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <climits>
#include <cstdio>
#include <optional>

#include "base/duration.h"
#include "base/text/sql_tokens.h"
#include "client/url.h"

namespace lockstep::client {
namespace {

constexpr char kHasPassword[] =
    "has a password, which other users could read. Give only the user's name, and set "
    "LOCKSTEP_PASSWORD";

Status read_switch(std::string_view value, bool& is_on) {
  is_on = is_one_of(value, {"on", "1", "true", "yes"});
  if (is_on || is_one_of(value, {"off", "0", "false", "no"})) return {};
  return fail(Errc::invalid, "must be on or off");
}

Status read_timeout(std::string_view value, Duration& timeout) {
  timeout = parse_signed_duration(value).value_or(Duration{});
  if (timeout > Duration{} && timeout <= std::chrono::years(1)) return {};
  return fail(Errc::invalid, "must be a positive duration of at most a year, such as 10s");
}

// The errors continue a sentence that names the address or the option.
struct AddressListParser {
  Status add_address(std::string_view text) {
    std::string port = "4001";
    if (const std::size_t end = text.find("://"); end != std::string_view::npos) {
      const std::string scheme = bare_name(text.substr(0, end));
      if (!is_one_of(scheme, {"lockstep", "http", "https"}))
        return fail(Errc::invalid, "must have the scheme http, https or lockstep, or none");
      if (scheme != "lockstep") {
        (scheme == "https" ? list.uses_tls : wants_plain) = true;
        port = scheme == "https" ? "443" : "80";
      }
      text.remove_prefix(end + 3);
    }
    if (const std::size_t at = text.rfind('@'); at != std::string_view::npos) {
      TRY(set_user(percent_decoded(text.substr(0, at))));
      text.remove_prefix(at + 1);
    }
    const auto is_allowed = [](unsigned char c) {
      return std::isalnum(c) != 0 || std::string_view("_.:%-").contains(static_cast<char>(c));
    };
    const Result<NodeUrl> url = parse_node_url(text, port);
    if (!url || url->https.has_value() || !url->path.empty() || url->address.port == 0 ||
        !std::ranges::all_of(url->address.host, is_allowed) ||
        url->address.host.find_first_not_of("0123456789") == std::string::npos)
      return fail(Errc::invalid, "must be host:port, or a URL without a path");
    list.hosts.push_back(url->address);
    return {};
  }

  Status set_user(const std::string& user) {
    if (user.contains(':')) return fail(Errc::invalid, kHasPassword);
    if (!list.user.empty() && list.user != user) return fail(Errc::invalid, "names a second user");
    list.user = user;
    return {};
  }

  Status add_option(std::string_view text) {
    if (text.starts_with('_')) text.remove_prefix(1);
    const std::string_view name = text.substr(0, text.find('='));
    const bool has_value = name.size() < text.size();
    const std::string value = has_value ? percent_decoded(text.substr(name.size() + 1)) : "";
    const std::string_view setting = has_value ? std::string_view(value) : "on";
    if (name == "password") return fail(Errc::invalid, kHasPassword);
    if (name == "foreign_keys" || name == "fk") return read_switch(setting, list.foreign_keys);
    if (name == "ignore_authorizer") return read_switch(setting, list.ignores_authorizer);
    if (name == "disposable") return read_switch(setting, list.is_disposable);
    if (name == "keep_tables") return read_switch(setting, list.keeps_tables);
    if (name == "prefer_first") return read_switch(setting, list.prefers_first);
    if (name == "timeout") return read_timeout(value, list.timeout);
    if (name == "node_timeout") return read_timeout(value, list.node_timeout);
    if (name == "tls") {
      bool is_on = false;
      TRY(read_switch(setting, is_on));
      (is_on ? list.uses_tls : wants_plain) = true;
      return {};
    }
    std::string* const file = file_named(name);
    if (file == nullptr && name != "user" && name != "server_functions")
      return fail(Errc::invalid,
                  "is unknown. The options are user, tls, ca_file, cert_file, key_file, timeout, "
                  "node_timeout, prefer_first, foreign_keys, server_functions, ignore_authorizer, "
                  "keep_tables and disposable");
    if (value.empty()) return fail(Errc::invalid, "needs a value");
    if (name == "user") return set_user(value);
    if (file != nullptr) {
      *file = value;
      list.uses_tls = true;
      return {};
    }
    for (const std::string_view each : split_list(value, ","))
      list.server_functions.insert(bare_name(each));
    return {};
  }

  std::string* file_named(std::string_view option) {
    if (option == "ca_file") return &list.ca_file;
    if (option == "cert_file") return &list.cert_file;
    return option == "key_file" ? &list.key_file : nullptr;
  }

  AddressList list;
  bool wants_plain = false;
};

std::vector<std::string_view> options_in(std::string_view text) {
  const std::size_t mark = text.find('?');
  return split_list(mark == std::string_view::npos ? "" : text.substr(mark + 1), "&");
}

// Returns the directory with a final slash, or "" if it has been deleted.
std::string encoded_current_directory() {
  std::array<char, PATH_MAX> path{};
  if (::getcwd(path.data(), path.size()) == nullptr) return {};
  std::string encoded;
  for (const char c : std::string_view(path.data())) {
    std::array<char, 4> text{c};
    if (std::string_view("%&;\n").contains(c))
      std::snprintf(text.data(), text.size(), "%%%02X", static_cast<unsigned char>(c));
    encoded += text.data();
  }
  return encoded + '/';
}

}  // namespace

std::vector<std::string_view> split_list(std::string_view text, std::string_view separators) {
  constexpr std::string_view kSpaces = " \t\r\n";
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    part = part.substr(0, part.find_last_not_of(kSpaces) + 1);
    if (!part.empty()) parts.push_back(part.substr(part.find_first_not_of(kSpaces)));
  }
  return parts;
}

Result<AddressList> parse_address_list(std::string_view text) {
  const bool may_have_password =
      text.contains('@') || bare_name(text).contains("pass") || text.contains("user=");
  const auto refuse = [&](const std::string& kind, int number, std::string_view part,
                          const Error& error) {
    const std::string shown = may_have_password
                                  ? std::to_string(number)
                                  : '"' + std::string(part.substr(0, part.find('='))) + '"';
    return fail(Errc::invalid, kind + ' ' + shown + ' ' + error.text);
  };
  AddressListParser parser;
  for (int number = 1;
       const std::string_view address : split_list(text.substr(0, text.find('?')), ",")) {
    if (const Status added = parser.add_address(address); !added)
      return refuse("address", number, address, added.error());
    ++number;
  }
  for (int number = 1; const std::string_view option : options_in(text)) {
    if (const Status added = parser.add_option(option); !added)
      return refuse("option", number, option, added.error());
    ++number;
  }
  const AddressList& list = parser.list;
  if (list.hosts.empty())
    return fail(Errc::invalid,
                "no address was given. List the nodes as host:port, with commas between them");
  if (list.uses_tls && parser.wants_plain)
    return fail(Errc::invalid, "the addresses ask for TLS, but also have http:// or tls=off");
  if (list.cert_file.empty() && !list.key_file.empty())
    return fail(Errc::invalid, "the option key_file needs cert_file");
  if (list.keeps_tables && list.is_disposable)
    return fail(Errc::invalid,
                "the options keep_tables and disposable cannot be combined. Use keep_tables for "
                "data that must stay, and disposable only for a test database");
  return list;
}

std::string with_absolute_files(std::string_view text) {
  std::string changed(text.substr(0, text.find('?')));
  for (const std::string_view each : options_in(text)) {
    std::string option(each);
    const std::size_t value = option.find('=') + 1;
    if (each.substr(0, value).ends_with("_file=") &&
        !percent_decoded(each.substr(value)).starts_with('/'))
      option.insert(value, encoded_current_directory());
    changed += (changed.contains('?') ? '&' : '?') + option;
  }
  return changed;
}

Result<ClusterOptions> cluster_options(const AddressList& list, const std::string& password) {
  ClusterOptions options{
      .hosts = list.hosts, .node_timeout = list.node_timeout, .prefers_first = list.prefers_first};
  if (!list.user.empty()) {
    if (password.empty())
      return fail(Errc::invalid,
                  "the addresses name a user, but LOCKSTEP_PASSWORD is not set. Put the user's "
                  "password there");
    options.credentials = list.user + ':' + password;
  }
  if (!list.uses_tls) return options;
  const tls::Settings settings{.side = tls::Side::client,
                               .cert_file = list.cert_file,
                               .key_file = list.key_file.empty() ? list.cert_file : list.key_file,
                               .ca_file = list.ca_file,
                               .speaks_http = true};
  TRY_ASSIGN(options.tls, tls::Context::open(settings));
  return options;
}

}  // namespace lockstep::client
