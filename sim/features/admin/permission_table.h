// The permissions and the audit events of docs/operations/security.md, written a second time. It
// shares nothing with the product's table of routes.
#pragma once

#include <string_view>

#include "api/http/message.h"
#include "sim/features/admin/users.h"

namespace lockstep::sim {

// Precondition of both: the request has a valid query string and a known path.
bool is_permitted(const api::Request& request, const SimUsers::Grants& grants);
// The kind of the audit event of a permitted request, or "" if it has none.
std::string_view audit_kind_of(const api::Request& request);

bool may_join(bool as_voter, const SimUsers::Grants& grants);

}  // namespace lockstep::sim
