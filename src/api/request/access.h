// Access: what asks of every client whether it may do what it asks for. The handler knows which
// permissions that takes (routes.h), an implementation knows the users (host/auth/authenticator.h).
#pragma once

#include <functional>
#include <optional>

#include "api/auth/permissions.h"
#include "api/auth/users.h"
#include "api/http/message.h"
#include "node/node.h"

namespace lockstep::api {

class Access {
 public:
  enum class Verdict {
    allowed,
    denied,
    busy,  // too many passwords wait to be checked
  };
  using Done = std::move_only_function<void(Verdict)>;

  virtual ~Access() = default;
  // Turns only. `done` runs as a turn, or inside this call, once; never if this object ends before.
  virtual void ask(const Rule& rule, std::optional<Login> login, Done done) = 0;
  // Of one who is known to be that user; "": of everybody. Turns only.
  [[nodiscard]] virtual bool may(const Rule& rule, std::string_view user) const = 0;
};

// Between nodes only: the user whose password the node has checked that passes a request on. The
// leader asks its own users what that one may do, and the password goes no further.
inline constexpr char kUserHeader[] = "lockstep-user";

// For node::NodeOptions::judge_join. `access` outlives what is returned.
decltype(node::NodeOptions::judge_join) judge_of_joins(Access& access);

// The credentials in the Authorization header: Basic (RFC 7617), or a bearer token that is
// USER:PASSWORD or its base64. Returns nullopt if there is no header of these forms.
std::optional<Login> login_of(const Headers& headers);
// The other way round: the header's value.
std::string authorization_of(const Login& login);

// The answer to whom the verdict does not let in. `json`: the endpoint labels even this so.
Response refusal(Access::Verdict verdict, bool json);

}  // namespace lockstep::api
