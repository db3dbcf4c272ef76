#include "host/auth/authenticator.h"

#include <utility>

#include "host/os/small_file.h"

namespace lockstep::host {

namespace {

using Verdict = api::Access::Verdict;

constexpr std::size_t kFileBytesMax = 1u << 20;

// This node can tell others only a password that it knows.
Status check_own(const api::Users& users, const std::string& join_as) {
  if (join_as.empty()) return {};
  const api::Users::User* const self = users.find(join_as);
  if (self == nullptr)
    return fail(Errc::invalid, "-join-as names user " + join_as + ", who is not in this file");
  if (self->hashed)
    return fail(Errc::invalid,
                "the password of user " + join_as +
                    " must be plain text, not a hash, because -join-as sends it to other nodes");
  return {};
}

Result<api::Users> read_users(const std::string& path, const std::string& join_as) {
  TRY_ASSIGN(const std::string text, read_small_file(path, kFileBytesMax));
  auto users = api::Users::parse(text);
  if (!users) return fail(Errc::invalid, path + ": " + users.error().text);
  if (const auto good = check_own(*users, join_as); !good)
    return fail(Errc::invalid, path + ": " + good.error().text);
  return users;
}

std::string summary(const std::string& path, const api::Users& users) {
  std::string ignored;
  for (const std::string& name : users.ignored())
    ignored.append(ignored.empty() ? "; these permissions of rqlite have no effect: " : ", ")
        .append(name);
  return path + ": " + std::to_string(users.by_name().size()) +
         " users; allowed without credentials: " + api::names_of(users.everybody()) + ignored;
}

Verdict verdict(bool allowed) {
  return allowed ? Verdict::allowed : Verdict::denied;
}

}  // namespace

Result<std::unique_ptr<Authenticator>> Authenticator::open(Loop& loop, LogSink& log,
                                                           std::string path, std::string join_as) {
  TRY_ASSIGN(api::Users users, read_users(path, join_as));
  return std::unique_ptr<Authenticator>(
      new Authenticator(loop, log, std::move(path), std::move(join_as), std::move(users)));
}

Authenticator::Authenticator(Loop& loop, LogSink& log, std::string path, std::string join_as,
                             api::Users users)
    : log_(log),
      path_(std::move(path)),
      join_as_(std::move(join_as)),
      users_(std::move(users)),
      queue_(loop),
      hangups_(loop, [this] { reload(); }) {
  log_.write(LogLevel::info, "auth", summary(path_, users_));
}

Authenticator::~Authenticator() = default;

void Authenticator::ask(const api::Rule& rule, std::optional<api::Login> login, Done done) {
  switch (users_.judge(rule, login)) {
    case api::Users::Judgement::allowed:
      return done(Verdict::allowed);
    case api::Users::Judgement::denied:
      return done(Verdict::denied);
    case api::Users::Judgement::depends:
      break;
  }
  if (const auto right = known_.is_right(*login))
    return done(verdict(*right && users_.may(rule, login->user)));
  compare(rule, std::move(*login), std::move(done));
}

bool Authenticator::may(const api::Rule& rule, std::string_view user) const {
  return rule.allows(users_.everybody()) || users_.may(rule, user);
}

// All strangers share one turn and one question, whose answer does not matter: it is made only to
// take as long as that of a user would.
void Authenticator::compare(const api::Rule& rule, api::Login login, Done done) {
  const bool is_user = users_.find(login.user) != nullptr;
  PasswordQueue::Question question{.user = is_user ? login.user : std::string(),
                                   .password = is_user ? login.password : std::string(),
                                   .hash = users_.hash_for(login.user)};
  queue_.ask(std::move(question),
             [this, rule, readings = readings_, is_user, login = std::move(login),
              done = std::move(done)](std::optional<bool> fits) mutable {
               if (!fits) return done(Verdict::busy);
               // The hash may be another one now.
               if (readings != readings_) return ask(rule, std::move(login), std::move(done));
               const bool right = *fits && is_user;
               known_.add(login, right);
               done(verdict(right && users_.may(rule, login.user)));
             });
}

void Authenticator::reload() {
  if (std::exchange(reading_, true)) {
    read_again_ = true;
    return;
  }
  const auto users = std::make_shared<std::optional<Result<api::Users>>>();
  queue_.run(
      [path = path_, join_as = join_as_, users] { users->emplace(read_users(path, join_as)); },
      [this, users] {
        reading_ = false;
        take(std::move(**users));
        if (std::exchange(read_again_, false)) reload();
      });
}

void Authenticator::take(Result<api::Users> users) {
  if (!users)
    return log_.write(LogLevel::error, "auth",
                      "reload failed, so the previous users stay in effect: " + users.error().text);
  // Whose hash is the same stays known: else he would have to stand in line again, behind whoever
  // guesses at his password.
  known_.forget([&](const std::string& name) {
    const api::Users::User* const before = users_.find(name);
    const api::Users::User* const now = users->find(name);
    return before != nullptr && now != nullptr && before->password == now->password;
  });
  users_ = std::move(*users);
  ++readings_;
  log_.write(LogLevel::info, "auth", "reloaded " + summary(path_, users_));
}

std::optional<api::Login> Authenticator::own_login() const {
  const api::Users::User* const self = users_.find(join_as_);
  if (self == nullptr) return std::nullopt;
  return api::Login{.user = join_as_, .password = self->password};
}

}  // namespace lockstep::host
