// The error of a system call that has just failed.
#pragma once

#include <cerrno>
#include <cstring>
#include <string>

#include "base/result.h"

namespace lockstep::chaos {

inline std::unexpected<Error> system_failure(const std::string& what) {
  return fail(Errc::io, what + ": " + std::strerror(errno));
}

}  // namespace lockstep::chaos
