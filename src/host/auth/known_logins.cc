#include "host/auth/known_logins.h"

#include <random>

namespace lockstep::host {

namespace {

constexpr std::size_t kWrongMax = 1024;

SipKey draw_key() {
  std::random_device device;
  const auto draw = [&device] {
    const std::uint64_t high = device();
    return high << 32 | device();
  };
  SipKey key;
  key.low = draw();
  key.high = draw();
  return key;
}

}  // namespace

KnownLogins::KnownLogins() : one_(draw_key()), two_(draw_key()), wrong_(kWrongMax) {}

// Neither part has a zero byte.
KnownLogins::Digest KnownLogins::digest_of(const api::Login& login) const {
  const std::string both = login.user + '\0' + login.password;
  return {.one = siphash(one_, both), .two = siphash(two_, both)};
}

std::optional<bool> KnownLogins::is_right(const api::Login& login) const {
  const Digest digest = digest_of(login);
  const auto right = right_.find(login.user);
  if (right != right_.end() && right->second == digest) return true;
  if (wrong_[digest.one % kWrongMax] == digest) return false;
  return std::nullopt;
}

void KnownLogins::add(const api::Login& login, bool right) {
  const Digest digest = digest_of(login);
  if (right) {
    right_[login.user] = digest;
  } else {
    wrong_[digest.one % kWrongMax] = digest;
  }
}

void KnownLogins::forget(const std::function<bool(const std::string& user)>& keeps) {
  std::erase_if(right_, [&](const auto& each) { return !keeps(each.first); });
  wrong_.assign(kWrongMax, {});
}

}  // namespace lockstep::host
