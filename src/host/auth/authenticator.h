// Authenticator: the users of the file that -auth names. It judges the clients of this node, and
// reads the file anew on SIGHUP. Users and permissions are api/auth/users.h's; here are the file,
// the hashes, and what is remembered of them.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/auth/users.h"
#include "api/request/access.h"
#include "base/log.h"
#include "host/auth/known_logins.h"
#include "host/auth/password_queue.h"
#include "host/runtime/hangups.h"

namespace lockstep::host {

class Authenticator final : public api::Access {
 public:
  // `join_as`: the user that this node is for others; "": none. Errc::invalid, with the file's
  // name, if it cannot be read, is not as it must be, or does not say the password of that user.
  // Blocks. `loop` and `log` outlive what is returned.
  static Result<std::unique_ptr<Authenticator>> open(Loop& loop, LogSink& log, std::string path,
                                                     std::string join_as);
  ~Authenticator() override;

  // Strand thread, as all that follows. Answers at once unless a hash must be made.
  void ask(const api::Rule& rule, std::optional<api::Login> login, Done done) override;
  [[nodiscard]] bool may(const api::Rule& rule, std::string_view user) const override;
  // Soon. If the file cannot be used, the users stay as they are, and the log says why.
  void reload();
  [[nodiscard]] bool is_reloading() const { return reading_; }
  // Nothing: this node is nobody.
  [[nodiscard]] std::optional<api::Login> own_login() const;

 private:
  Authenticator(Loop& loop, LogSink& log, std::string path, std::string join_as, api::Users users);
  void compare(const api::Rule& rule, api::Login login, Done done);
  void take(Result<api::Users> users);

  LogSink& log_;
  const std::string path_;
  const std::string join_as_;
  api::Users users_;
  std::uint64_t readings_ = 1;  // of the file
  bool reading_ = false;
  bool read_again_ = false;  // it may have changed while it was read
  KnownLogins known_;
  PasswordQueue queue_;
  Hangups hangups_;
};

}  // namespace lockstep::host
