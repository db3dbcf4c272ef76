#include "api/request/audit.h"

#include <array>
#include <utility>

#include "api/request/access.h"
#include "api/request/routes.h"
#include "base/bugs.h"

namespace lockstep::api {
namespace {

// Names and paths are as long as strangers like.
constexpr std::size_t kTextBytesMax = 256;

// "": nobody will ask.
std::string_view kind_of(std::string_view path, std::string_view method) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kAlways{
      {{"/db/backup", "backup"},
       {"/dump", "backup"},
       {"/db/load", "load"},
       {"/boot", "load"},
       {"/remove", "membership"}}};
  constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kChanges{
      {{"/leader", "leadership"}, {"/settings", "settings"}, {"/statements", "cancel"}}};
  for (const auto& [at, kind] : kAlways)
    if (path == at) return kind;
  for (const auto& [at, kind] : kChanges)
    if (path == at && method != "GET") return kind;
  return {};
}

}  // namespace

void note_client(Audit* audit, const Route& route, const Request& request, bool allowed) {
  if (audit == nullptr) return;
  const std::string_view kind = allowed ? kind_of(route.path, request.method) : "login";
  // The password is checked before the method, so a wrong method must not hide a refused login.
  const bool needs_method = allowed || LOCKSTEP_BUG(refused_login_unaudited);
  if (kind.empty() || (needs_method && !allows(route, request.method))) return;
  const auto login = login_of(request.headers);
  const std::string_view path =
      std::string_view(request.target).substr(0, request.target.find('?'));
  audit->note({.kind = kind,
               .user = login ? login->user.substr(0, kTextBytesMax) : "",
               .from = request.client ? *request.client : "",
               .what = request.method + " " + std::string(path.substr(0, kTextBytesMax)),
               .allowed = allowed});
}

}  // namespace lockstep::api
