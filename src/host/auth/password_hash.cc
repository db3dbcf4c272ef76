#include "host/auth/password_hash.h"

#include <crypt.h>

#include <cstring>
#include <memory>

namespace lockstep::host {

bool fits(const std::string& password, const std::string& hash) {
  const auto room = std::make_unique<crypt_data>();
  const char* const made = ::crypt_r(password.c_str(), hash.c_str(), room.get());
  // A failure is a text that is no hash. How long it takes to compare two hashes tells nobody
  // anything that he could use: he does not know his own.
  const bool same = made != nullptr && made == hash;
  ::explicit_bzero(room.get(), sizeof *room);
  return same;
}

}  // namespace lockstep::host
