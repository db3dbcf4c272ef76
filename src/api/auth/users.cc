#include "api/auth/users.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "api/json/json_response.h"
#include "api/json/json_syntax.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kEverybody = "*";
constexpr std::size_t kNameBytesMax = 256;
// rqlite 10.6 has these for requests that Lockstep lacks.
constexpr std::string_view kIgnoredPermissions[] = {"promote", "demote", "cdc-hwm-update"};

// The kinds of hashes that crypt(3) makes and that are still good for something, by their
// beginning; and how long the hash itself is, behind the last `$`.
constexpr std::pair<std::string_view, std::size_t> kHashKinds[] = {
    {"$2a$", 53}, {"$2b$", 53}, {"$2y$", 53}, {"$y$", 43},
    {"$gy$", 43}, {"$7$", 43},  {"$5$", 43},  {"$6$", 86}};

std::unexpected<Error> bad(std::string text) {
  return fail(Errc::invalid, std::move(text));
}

// What a file says, so that it neither breaks the line nor fills the screen.
std::string excerpt(std::string_view text) {
  constexpr std::size_t kShownMax = 64;
  std::string out;
  append_json_string(out, text.substr(0, kShownMax));
  return text.size() > kShownMax ? out + "..." : out;
}

bool is_control(char c) {
  return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
}

bool is_of_hash(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '/';
}

// "$word$": as all hashes begin that crypt(3) or others make.
bool looks_hashed(std::string_view password) {
  const std::size_t end = password.find('$', 1);
  if (!password.starts_with('$') || end == std::string_view::npos || end == 1) return false;
  return std::ranges::all_of(password.substr(1, end - 1),
                             [](char c) { return is_of_hash(c) || c == '-'; });
}

// "$2b$10$...": each step doubles the time that a comparison takes, and 16 are seconds of it, in
// which no other password is compared.
bool has_good_cost(std::string_view bcrypt) {
  const std::string_view cost = bcrypt.substr(4, 3);
  return cost.size() == 3 && cost >= "04$" && cost <= "16$" && cost[1] >= '0' && cost[1] <= '9' &&
         cost[2] == '$';
}

// A hash that nothing can fit is a mistake, and one of an unknown kind must not be taken for a
// plain password: whoever has seen the file could then log in with it.
Status check_hash(std::string_view hash) {
  for (const auto& [beginning, length] : kHashKinds) {
    if (!hash.starts_with(beginning)) continue;
    if (hash.starts_with("$2") && !has_good_cost(hash))
      return bad("the bcrypt cost of the password hash must be from 04 to 16");
    const std::string_view last = hash.substr(hash.rfind('$') + 1);
    if (last.size() == length && std::ranges::all_of(last, is_of_hash)) return {};
    return bad("the password hash has the wrong length or invalid characters; copy it again");
  }
  return bad(
      "the password looks like an unsupported kind of hash; use bcrypt (htpasswd -B), yescrypt, "
      "scrypt or SHA-crypt");
}

struct Entry {
  std::optional<std::string> name;
  std::optional<std::string> password;
  Permissions permissions;
};

Result<Permissions> parse_permissions(const boost::json::value& value,
                                      std::set<std::string>& ignored) {
  const auto* list = value.if_array();
  if (list == nullptr) return bad(R"("perms" must be an array of names)");
  Permissions all;
  for (const auto& each : *list) {
    const auto* name = each.if_string();
    if (name == nullptr) return bad(R"("perms" must be an array of names)");
    if (const std::string_view text = *name; std::ranges::count(kIgnoredPermissions, text) > 0) {
      ignored.emplace(text);
      continue;
    }
    const auto permissions = permissions_named(*name);
    if (!permissions)
      return bad("unknown permission " + excerpt(*name) +
                 "; docs/operations/security.md lists the permissions");
    all = all | *permissions;
  }
  return all;
}

// A misspelt member must not silently mean something else.
Result<Entry> parse_entry(const boost::json::value& value, std::set<std::string>& ignored) {
  const auto* object = value.if_object();
  if (object == nullptr) return bad("must be an object");
  Entry entry;
  for (const auto& [key, member] : *object) {
    if (key == "username" && member.is_string()) {
      entry.name = std::string(member.get_string());
    } else if (key == "password" && member.is_string()) {
      entry.password = std::string(member.get_string());
    } else if (key == "perms") {
      TRY_ASSIGN(entry.permissions, parse_permissions(member, ignored));
    } else if (key == "username" || key == "password") {
      return bad(excerpt(key) + " must be a string: put the value in double quotes");
    } else {
      return bad("unknown key " + excerpt(key) +
                 R"(; the keys are "username", "password" and "perms")");
    }
  }
  return entry;
}

Status check_name(const std::optional<std::string>& name) {
  if (!name || name->empty()) return bad(R"("username" is missing or empty)");
  if (name->size() > kNameBytesMax)
    return bad("the username is longer than " + std::to_string(kNameBytesMax) + " bytes");
  if (std::ranges::any_of(*name, is_control)) return bad("the username has control characters");
  if (name->find(':') != std::string::npos)
    return bad("the username has a colon, which HTTP Basic authentication does not allow");
  return {};
}

// This file, unlike the other configuration files, expands no variables. The password would be the
// variable's name, which is easy to guess.
bool looks_like_variable(std::string_view password) {
  const bool has_braces = password.starts_with("${") && password.ends_with('}');
  if (!password.starts_with('$')) return false;
  const std::string_view name =
      has_braces ? password.substr(2, password.find_first_of(":}") - 2) : password.substr(1);
  return !name.empty() &&
         name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") ==
             std::string_view::npos &&
         (has_braces || name.contains('_') || name.contains("PASS") || name.contains("SECRET"));
}

Status check_password(const std::optional<std::string>& password) {
  if (!password || password->empty()) return bad(R"("password" is missing or empty)");
  if (password->size() > kPasswordBytesMax)
    return bad("the password is longer than " + std::to_string(kPasswordBytesMax) + " bytes");
  if (password->find('\0') != std::string::npos) return bad("the password has a zero byte");
  if (std::ranges::any_of(*password, is_control))
    return bad(R"(the password has a control character; write a backslash as \\)");
  if (looks_like_variable(*password))
    return bad(
        "the password looks like an environment variable, but this file does not expand them; "
        "write the password or its hash");
  return looks_hashed(*password) ? check_hash(*password) : Status();
}

// Takes as long wherever they differ.
bool same_secret(std::string_view secret, std::string_view given) {
  unsigned difference = secret.size() == given.size() ? 0 : 1;
  for (std::size_t i = 0; i < given.size(); ++i)
    difference |= static_cast<unsigned char>(given[i] ^ secret[i % secret.size()]);
  return difference == 0;
}

}  // namespace

Result<Users> Users::parse(std::string_view json) {
  TRY_ASSIGN(json, checked_json(json));
  TRY(check_unique_keys(json));
  const auto parsed = boost::json::parse({json.data(), json.size()});
  const auto* list = parsed.if_array();
  if (list == nullptr)
    return bad(
        R"(must be an array of users: [{"username": ..., "password": ..., "perms": [...]}])");
  Users users;
  bool has_everybody = false;
  std::size_t number = 0;
  for (const auto& each : *list) {
    const std::string unnamed = "entry " + std::to_string(++number) + ": ";
    auto entry = parse_entry(each, users.ignored_);
    if (!entry) return bad(unnamed + entry.error().text);
    if (const auto named = check_name(entry->name); !named)
      return bad(unnamed + named.error().text);
    const std::string named = "user " + excerpt(*entry->name);
    if (*entry->name == kEverybody) {
      if (std::exchange(has_everybody, true)) return bad(named + " is listed twice");
      users.everybody_ = entry->permissions;
      continue;
    }
    if (const auto good = check_password(entry->password); !good)
      return bad(named + ": " + good.error().text);
    User user{.password = std::move(*entry->password), .permissions = entry->permissions};
    user.hashed = looks_hashed(user.password);
    if (user.hashed) users.any_hash_ = user.password;
    if (!users.by_name_.emplace(std::move(*entry->name), std::move(user)).second)
      return bad(named + " is listed twice");
  }
  return users;
}

const Users::User* Users::find(std::string_view user) const {
  const auto found = by_name_.find(user);
  return found == by_name_.end() ? nullptr : &found->second;
}

bool Users::may(const Rule& rule, std::string_view user) const {
  const User* known = find(user);
  return known != nullptr && rule.allows(known->permissions | everybody_);
}

const std::string& Users::hash_for(std::string_view user) const {
  const User* known = find(user);
  return known != nullptr && known->hashed ? known->password : any_hash_;
}

Users::Judgement Users::judge(const Rule& rule, const std::optional<Login>& login) const {
  if (rule.allows(everybody_)) return Judgement::allowed;
  if (!login || login->password.size() > kPasswordBytesMax) return Judgement::denied;
  const User* known = find(login->user);
  if (known != nullptr ? known->hashed : !any_hash_.empty()) return Judgement::depends;
  const bool right = known != nullptr && same_secret(known->password, login->password);
  return right && may(rule, login->user) ? Judgement::allowed : Judgement::denied;
}

}  // namespace lockstep::api
