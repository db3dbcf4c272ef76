// The command line of the shell: the flags of rqlite's, and ours.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/nodes.h"
#include "shell/session/session.h"

namespace lockstep::shell {

struct Options {
  client::NodesOptions nodes;
  Settings settings;
  std::vector<std::string> execute;  // in place of standard input
  bool help = false;
  bool version = false;
};

// `program` is the name that the shell was started under, `host_variable` the value of $RQLITE_HOST
// or "". Errc::invalid: what is wrong with which flag, in one line.
Result<Options> parse_options(std::string_view program, const std::vector<std::string>& arguments,
                              const std::string& host_variable);
std::string usage(std::string_view program);
// For -version. Under the name `rqlite`, in its form.
std::string version_line(std::string_view program);

}  // namespace lockstep::shell
