// Hashes of passwords by crypt(3), of Debian's libcrypt: bcrypt, yescrypt, scrypt, SHA-2.
#pragma once

#include <string>

namespace lockstep::host {

// Whether `hash` is one of `password`; of none if the library can make no hash like it. Takes as
// long as the hash was made to take, a tenth of a second by design. Any thread.
bool fits(const std::string& password, const std::string& hash);

}  // namespace lockstep::host
