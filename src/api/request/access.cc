#include "api/request/access.h"

#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/text/lenient_base64.h"
#include "base/base64.h"
#include "base/bugs.h"
#include "base/check.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kBasicScheme = "basic ";
constexpr std::string_view kBearerScheme = "bearer ";
// Anybody may send one, and it is decoded and hashed in a turn.
constexpr std::size_t kAuthorizationBytesMax = 8u << 10;

bool has_scheme(std::string_view value, std::string_view scheme) {
  if (value.size() < scheme.size()) return false;
  for (std::size_t i = 0; i < scheme.size(); ++i) {
    const char c = value[i];
    if ((c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c) != scheme[i]) return false;
  }
  return true;
}

// Returns what should be "USER:PASSWORD". Base64 has no colon, so the two forms of a token differ.
std::optional<std::string> credentials_in(std::string_view value) {
  if (has_scheme(value, kBasicScheme)) return from_base64(value.substr(kBasicScheme.size()));
  if (!has_scheme(value, kBearerScheme)) return std::nullopt;
  const std::string_view token = value.substr(kBearerScheme.size());
  return token.contains(':') ? std::string(token) : from_lenient_base64(token);
}

}  // namespace

std::optional<Login> login_of(const Headers& headers) {
  for (const auto& [name, value] : headers) {
    if (name != "authorization") continue;
    // The first one counts.
    if (value.size() > kAuthorizationBytesMax) return std::nullopt;
    const auto text = credentials_in(value);
    // A zero byte would end the password for crypt(3), whatever follows.
    if (!text || text->find('\0') != std::string::npos) return std::nullopt;
    const std::size_t colon = text->find(':');
    if (colon == std::string::npos) return std::nullopt;
    return Login{.user = text->substr(0, colon), .password = text->substr(colon + 1)};
  }
  return std::nullopt;
}

std::string authorization_of(const Login& login) {
  std::string value = "Basic ";
  append_base64(value, login.user + ':' + login.password);
  return value;
}

decltype(node::NodeOptions::judge_join) judge_of_joins(Access& access) {
  return [&access](const Login& login, bool voter, node::NodeOptions::MayJoin done) {
    Rule rule{.all = Permission::join};
    if (!voter || LOCKSTEP_BUG(replica_login_joins_as_voter))
      rule.or_any = {Permission::join_read_only, Permission::join_read_replica};
    access.ask(rule, login.user.empty() ? std::nullopt : std::optional(login),
               [done = std::move(done)](Access::Verdict verdict) mutable {
                 // Who is not answered asks again.
                 if (verdict != Access::Verdict::busy) done(verdict == Access::Verdict::allowed);
               });
  };
}

Response refusal(Access::Verdict verdict, bool json) {
  CHECK(verdict != Access::Verdict::allowed);
  if (verdict == Access::Verdict::busy)
    return refusal_response("too many password checks are queued; retry later");
  return bare_response(401, json);
}

}  // namespace lockstep::api
