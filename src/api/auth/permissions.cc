#include "api/auth/permissions.h"

#include <utility>

namespace lockstep::api {

namespace {
constexpr std::pair<std::string_view, Permissions> kPermissionNames[] = {
    {"all", Permissions::all()},
    {"execute", Permission::execute},
    {"query", Permission::query},
    {"load", Permission::load},
    {"backup", Permission::backup},
    {"snapshot", Permission::snapshot},
    {"remove", Permission::remove},
    {"leader-ops", Permission::leader_ops},
    {"status", Permission::status},
    {"ready", Permission::ready},
    {"ui", Permission::ui},
    {"join", Permission::join},
    {"join-read-only", Permission::join_read_only},
    {"join-read-replica", Permission::join_read_replica},
};
}  // namespace

std::optional<Permissions> permissions_named(std::string_view name) {
  for (const auto& [known, permissions] : kPermissionNames) {
    if (known == name) return permissions;
  }
  return std::nullopt;
}

std::string names_of(Permissions permissions) {
  if (permissions == Permissions{}) return "nothing";
  std::string names;
  for (const auto& [name, each] : kPermissionNames) {
    if (!permissions.contains(each)) continue;
    if (each == Permissions::all()) return std::string(name);
    names += (names.empty() ? "" : ", ") + std::string(name);
  }
  return names;
}

}  // namespace lockstep::api
