// KnownLogins: which passwords were checked lately, and what came out, so that a client that shows
// its password with each request pays for a hash once. What is kept tells nobody the password: a
// digest under a key that is drawn when the process starts.
//
// Bounded: the newest right password of each user, and about a thousand wrong ones.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/auth/users.h"
#include "base/siphash.h"

namespace lockstep::host {

class KnownLogins {
 public:
  KnownLogins();

  // Nothing: it is not known.
  [[nodiscard]] std::optional<bool> is_right(const api::Login& login) const;
  void add(const api::Login& login, bool right);
  // All wrong passwords, and the right ones of the users that `keeps` does not want.
  void forget(const std::function<bool(const std::string& user)>& keeps);

 private:
  struct Digest {
    std::uint64_t one = 0;
    std::uint64_t two = 0;
    friend bool operator==(const Digest&, const Digest&) = default;
  };
  [[nodiscard]] Digest digest_of(const api::Login& login) const;

  SipKey one_;
  SipKey two_;
  std::map<std::string, Digest> right_;  // by user
  std::vector<Digest> wrong_;            // each has one place, which others may take from it
};

}  // namespace lockstep::host
