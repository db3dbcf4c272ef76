// What a node takes from its environment variables besides the values of flags.
#pragma once

#include <string>
#include <vector>

namespace lockstep::host {

struct Launch {
  // A variable that has set a flag or the data directory.
  struct Variable {
    std::string name;
    std::string error_prefix;  // how an error about that setting begins
  };

  std::vector<Variable> variables;
  std::vector<std::string> warnings;  // to log at start
  std::string notify_socket;          // $NOTIFY_SOCKET

  // `error`, preceded by the variable's name if it is about a setting that came from one.
  [[nodiscard]] std::string name_variable(const std::string& error) const {
    for (const Variable& variable : variables)
      if (error.starts_with(variable.error_prefix)) return variable.name + ": " + error;
    return error;
  }
};

}  // namespace lockstep::host
