// Audit: who was let do, or was refused, what an operator may be asked about later. The handler
// says what clients do, the host writes it down (host/auth/audit_log.h).
#pragma once

#include <string>
#include <string_view>

namespace lockstep::api {

struct Request;
struct Route;

struct AuditEvent {
  // "login": refused; "backup", "load", "membership", "leadership", "settings": begun.
  std::string_view kind;
  std::string user;  // as the client says; "": it gives no name
  std::string from;  // "host:port"; "": unknown
  std::string what;  // "METHOD /path", or what happened
  bool allowed = false;
};

class Audit {
 public:
  virtual ~Audit() = default;
  // Turns only. Never waits.
  virtual void note(AuditEvent event) = 0;
};

// Tells `audit` (null: nobody) that the client of `request`, which leads to `route`, was let in or
// refused, if that is of interest.
void note_client(Audit* audit, const Route& route, const Request& request, bool allowed);

}  // namespace lockstep::api
