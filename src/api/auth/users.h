// Users: who may do what, as rqlite's auth file says it. Pure: the file's text goes in, and what it
// says of a request comes out; making hashes of passwords is left to the host.
//   [{"username": "bob", "password": "secret", "perms": ["query", "status"]},
//    {"username": "*", "perms": ["ready"]}]
// `*` is everybody, also who gives no name. A password may be a hash of it by crypt(3), which no
// plain password may look like.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "api/auth/permissions.h"
#include "base/login.h"
#include "base/result.h"

namespace lockstep::api {

using lockstep::Login;

// Longer ones are none: it is as much as crypt(3) takes.
inline constexpr std::size_t kPasswordBytesMax = 511;

class Users {
 public:
  struct User {
    std::string password;
    bool hashed = false;  // `password` is a hash of it
    Permissions permissions;
  };
  using ByName = std::map<std::string, User, std::less<>>;

  // Errc::invalid, in one line: not JSON of this form, a member or permission that is unknown, a
  // user without a password or named twice, a hash of a kind that is not supported, or cut short.
  static Result<Users> parse(std::string_view json);

  enum class Judgement {
    allowed,
    denied,
    depends,  // on whether the password fits hash_for(): if so, on may()
  };
  [[nodiscard]] Judgement judge(const Rule& rule, const std::optional<Login>& login) const;
  // Of a stranger, that of somebody else: to refuse him takes as long.
  [[nodiscard]] const std::string& hash_for(std::string_view user) const;
  // Whether a user who is who he says may. False: also if there is none.
  [[nodiscard]] bool may(const Rule& rule, std::string_view user) const;

  [[nodiscard]] Permissions everybody() const { return everybody_; }
  [[nodiscard]] const User* find(std::string_view user) const;
  [[nodiscard]] const ByName& by_name() const { return by_name_; }  // without `*`
  // The file's permissions that only rqlite has. They allow nothing.
  [[nodiscard]] const std::set<std::string>& ignored() const { return ignored_; }

 private:
  ByName by_name_;
  Permissions everybody_;
  std::set<std::string> ignored_;
  std::string any_hash_;  // "": nobody has one
};

}  // namespace lockstep::api
