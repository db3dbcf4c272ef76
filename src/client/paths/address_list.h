// The addresses of a cluster with their options, as `lockstep run` and its library take them:
//   one:4001,two:4001,three:4001?user=app&ca_file=ca.pem&foreign_keys=on
// The syntax is that of the Go driver, but it holds no password. No error quotes a text that may be
// a misplaced one.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/stream/endpoint.h"

namespace lockstep::client {

struct AddressList {
  std::vector<HostPort> hosts;
  std::string user;
  bool uses_tls = false;
  std::string ca_file, cert_file, key_file;
  Duration timeout = seconds(30);
  Duration node_timeout = seconds(3);
  bool foreign_keys = false;
  bool ignores_authorizer = false;
  bool is_disposable = false;
  bool keeps_tables = false;
  bool prefers_first = false;
  std::set<std::string> server_functions;  // In lower case.
};

// Reads no file. Fails with Errc::invalid.
Result<AddressList> parse_address_list(std::string_view text);

// Returns a valid `text` with the names of its files resolved in the current directory.
std::string with_absolute_files(std::string_view text);

// Loads the files for TLS. Errc::invalid: one is unusable, or the user has no password.
Result<ClusterOptions> cluster_options(const AddressList& list, const std::string& password);

// Returns the parts of `text` between any of the `separators`, without spaces at their ends. Empty
// parts are left out.
std::vector<std::string_view> split_list(std::string_view text, std::string_view separators);

}  // namespace lockstep::client
