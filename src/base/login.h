// Login: who a client, or a node that joins, says it is.
#pragma once

#include <string>

namespace lockstep {

struct Login {
  std::string user;
  std::string password;
};

}  // namespace lockstep
