// The file of users: any bytes are users, or a mistake that one line names. And what clients say of
// themselves: any header is a name with a password, or nothing.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/auth/users.h"
#include "api/request/access.h"
#include "base/check.h"

namespace api = lockstep::api;
using Judgement = api::Users::Judgement;

namespace {

constexpr api::Rule kAll{.all = api::Permissions::all()};

void check_user(const api::Users& users, const std::string& name, const api::Users::User& user) {
  CHECK(!name.empty() && name != "*" && !user.password.empty());
  // Who has seen the file must not be let in by what stands there.
  const api::Login shown{.user = name, .password = user.password};
  const bool allowed = users.may(kAll, name);
  const Judgement judgement = users.judge(kAll, shown);
  if (users.everybody() == api::Permissions::all()) {
    CHECK(judgement == Judgement::allowed);
  } else if (user.hashed) {
    CHECK(judgement == Judgement::depends && users.hash_for(name) == user.password);
  } else {
    CHECK(judgement == (allowed ? Judgement::allowed : Judgement::denied));
  }
  const api::Login wrong{.user = name, .password = user.password + "x"};
  CHECK(user.hashed || users.everybody() == api::Permissions::all() ||
        users.judge(kAll, wrong) == Judgement::denied);
}

void check_login(std::string_view header) {
  const auto login = api::login_of({{"authorization", std::string(header)}});
  if (!login) return;
  CHECK(login->user.find(':') == std::string::npos);
  const auto again = api::login_of({{"authorization", api::authorization_of(*login)}});
  CHECK(again && again->user == login->user && again->password == login->password);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  check_login(text);
  const auto users = api::Users::parse(text);
  if (!users) {
    CHECK(users.error().code == lockstep::Errc::invalid);
    CHECK(!users.error().text.empty() && users.error().text.size() < 1024);
    for (const char c : users.error().text) CHECK(static_cast<unsigned char>(c) >= 0x20);
    return 0;
  }
  for (const auto& [name, user] : users->by_name()) check_user(*users, name, user);
  return 0;
}
